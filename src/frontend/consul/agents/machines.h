// Machines: finds the machine of a caller. On loopback, that is this member's. A caller elsewhere
// has no agent, and gets a node under its host name, or else under its address.
// Used by the registry's thread.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "frontend/consul/agents/caller_names.h"
#include "frontend/consul/agents/own_node.h"
#include "frontend/consul/machine.h"

namespace kvorum::consul::agents {

class Machines {
 public:
  using Retry = OwnNode::Done;

  explicit Machines(Context& context) : context_(context), own_(context), names_(context.loop) {}

  // If there is no result yet, `retry` is called later. The registry must then catch up before the
  // next attempt.
  std::optional<Machine> find(const net::Endpoints& caller, MachineUse use, Retry retry);
  const OwnNode& own_node() const { return own_; }

 private:
  std::optional<Machine> find_local(const std::string& host, bool registers, Retry retry);
  std::optional<Machine> find_remote(const std::string& host, bool registers, Retry retry);
  void name_node(const std::string& node, const std::string& host, const std::string& full_name,
                 Retry retry);

  Context& context_;
  OwnNode own_;
  CallerNames names_;
};

// The name for the node of a caller whose host has `full_name`. Empty if other machines have all.
std::string node_name_for(const client::Registry& registry, const std::string& full_name);

}  // namespace kvorum::consul::agents
