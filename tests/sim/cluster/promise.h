// Promise: the file in which a node records for how long it may have promised to defend a leader,
// kept as server::Node::begin_promises and end_old_promises keep it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/clock.h"
#include "raft/core.h"

namespace kvorum::sim {

class Promise {
 public:
  // Returns what earlier runs have promised.
  uint64_t begin_run(const raft::CoreOptions& core, Monotonic now) {
    began_ = now;
    own_ms_ = uint64_t{core.election_timeout_ticks} * core.tick_ms;
    return std::exchange(recorded_ms_, std::max(recorded_ms_, own_ms_));
  }
  // A real node only does this in a planned stop. Doing it in every crash forgets more.
  void end_run(Monotonic now) {
    if (now - began_ > std::chrono::milliseconds(recorded_ms_)) recorded_ms_ = own_ms_;
  }

 private:
  uint64_t recorded_ms_ = 0;
  uint64_t own_ms_ = 0;
  Monotonic began_{0};
};

}  // namespace kvorum::sim
