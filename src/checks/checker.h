// Checker: the thread that runs the health checks while its node leads. The module's entry point.
// Its public functions belong to one other thread.
#pragma once

#include <functional>
#include <memory>
#include <thread>

#include "checks/host_names.h"
#include "checks/settings.h"
#include "client/login_link.h"

namespace kvorum::checks {

class Checker {
 public:
  // Called on the checker's thread.
  struct Node {
    client::LocalAccess access;
    std::function<uint64_t()> leads_term;  // 0 unless it leads
  };

  Checker(Settings settings, Node node);
  ~Checker();

  void start();
  void stop();

 private:
  class Term;

  void tick();

  const Settings settings_;
  const Node node_;
  net::EventLoop loop_;
  HostNames names_;
  net::Timer timer_;
  std::unique_ptr<Term> term_;
  std::thread thread_;
};

}  // namespace kvorum::checks
