// Scripts: runs the programs of script checks without blocking an event loop. The checker's thread.
// Invariant: only programs in Settings::scripts run, and every child is reaped. Nothing else in the
// process may wait for any child, or ignore SIGCHLD.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

#include "checks/settings.h"
#include "checks/target.h"
#include "net/event_loop.h"

namespace kvorum::checks {

// Without `health`, the trouble was this process's own. It must not start or cancel a probe.
using ProbeDone =
    std::function<void(uint64_t id, std::optional<client::Health> health, std::string output)>;

class Scripts {
 public:
  Scripts(net::EventLoop& loop, const Settings& settings, ProbeDone done);
  ~Scripts();

  void start(uint64_t id, const Target& target);
  // Kills the script's process group. Unknown ids are ignored.
  void cancel(uint64_t id);

 private:
  class Run;

  net::EventLoop& loop_;
  const Settings& settings_;
  const ProbeDone done_;
  std::unordered_map<uint64_t, std::unique_ptr<Run>> running_;
  std::unordered_map<const Run*, std::unique_ptr<Run>> killed_;  // until they have exited
};

}  // namespace kvorum::checks
