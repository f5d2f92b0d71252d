// DeadReporters: removes the subscriber counts of nodes that have stopped or are cut off. The
// leader does this for all nodes, and each node for its own earlier runs. A mistake does no lasting
// harm, because a reporter that is alive reports again. Used by the thread of loop 0 only.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "command/shared/subscriber_counts.h"
#include "server/client/cluster/scatter_gather.h"
#include "server/session/loop_context.h"
#include "server/writes/own_writes.h"

namespace kvorum::server {

class DeadReporters {
 public:
  DeadReporters(const LoopContext& loop, OwnWrites& writes, ScatterGather& scatter_gather)
      : loop_(loop), writes_(writes), scatter_gather_(scatter_gather) {}

  // Call this regularly, with the reporters in the replicated state.
  void look(const std::vector<command::Reporter>& reporters);

 private:
  bool is_dead(const command::Reporter& reporter) const;
  void ask_who_runs(const std::vector<command::Reporter>& reporters);

  const LoopContext& loop_;
  OwnWrites& writes_;
  ScatterGather& scatter_gather_;
  std::map<uint64_t, uint32_t> missed_surveys_;  // in a row, by Reporter::run
  Monotonic next_survey_{0};
  size_t removals_in_flight_ = 0;
};

}  // namespace kvorum::server
