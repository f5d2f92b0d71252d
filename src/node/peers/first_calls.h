// FirstCalls: a node that has just founded a cluster may be the first node of an older cluster, and
// have lost its data folder. It serves no clients until the members of that cluster would have
// dialled it. Any thread, except for expect().
//
// A member marks the loopback ports that it dials, with abstract Unix sockets. These have the same
// reach as loopback, and end with their process. So a founder on loopback knows whether to wait.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <vector>

#include "base/clock.h"
#include "config/config.h"
#include "net/fd.h"
#include "raft/types.h"

namespace kvorum::server {

class FirstCalls {
 public:
  // The peer port of a new founder has just been bound. `address` is the one that it advertises.
  void await(const Config& config, std::string_view address);
  bool is_waiting() const;
  // A member of another cluster has called. A node that is still waiting gets the time to judge
  // the first such call.
  void called();

  // Call this regularly, on one thread, with this node's members. It takes over the marks of
  // members that have ended.
  void expect(const std::vector<raft::Member>& members, raft::NodeId self);

 private:
  std::atomic<Monotonic> until_{Monotonic(0)};
  std::atomic<bool> was_called_{false};
  std::map<uint16_t, net::Fd> marks_;
};

}  // namespace kvorum::server
