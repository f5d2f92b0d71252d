// FirstCalls: a node that has just founded a cluster may be the first node of an older cluster, and
// have lost its data folder. It serves no clients until the members of that cluster would have
// dialled it. Any thread.
#pragma once

#include <atomic>

#include "base/clock.h"
#include "config/config.h"

namespace kvorum::server {

class FirstCalls {
 public:
  // The peer port of a new founder has just been bound.
  void await(const Config& config);
  // The network accepts the connections that have arrived so far.
  void accepting();
  bool is_waiting() const;
  // A member of another cluster has called. A node that is still waiting gets the time to judge
  // the first such call.
  void called();

 private:
  void prolong(Monotonic time);

  std::atomic<Monotonic> until_{Monotonic(0)};
  std::atomic<bool> was_called_{false};
};

}  // namespace kvorum::server
