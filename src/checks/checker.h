// Checker: runs a member's health checks, on the registry's event loop. The module's entry point.
// It has the leader's duty while its node leads, and an agent's while it has a node of its own.
#pragma once

#include <functional>
#include <memory>

#include "checks/host_names.h"
#include "checks/settings.h"
#include "client/registry/live_registry.h"

namespace kvorum::checks {

class Checker {
 public:
  struct Node {
    client::LocalAccess access;
    std::function<uint64_t()> leads_term;   // 0 unless it leads
    std::function<std::string()> agent_of;  // empty unless it is the agent of a node
    std::function<bool()> follows;          // another node leads
  };

  // Create it before the loop runs, and destroy it after its last run.
  Checker(net::EventLoop& loop, client::LiveRegistry& registry, Settings settings, Node node);
  ~Checker();

 private:
  class Shift;

  void tick();

  net::EventLoop& loop_;
  client::LiveRegistry& registry_;
  const Settings settings_;
  const Node node_;
  HostNames names_;
  net::Timer timer_;
  bool has_seen_leader_ = false;
  std::unique_ptr<Shift> as_leader_;
  std::unique_ptr<Shift> as_agent_;
};

}  // namespace kvorum::checks
