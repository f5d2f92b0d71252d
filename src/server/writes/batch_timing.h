// BatchTiming: decides when a client loop sends its batch. Requests come in bursts, because replies
// leave in bursts, so the next look at the sockets may find more writes for the same entry.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>

namespace kvorum::server {

class BatchTiming {
 public:
  // For the end of a turn in which the batch has `writes`, at least one. False: look at the sockets
  // first. `commits_at_once`: this node leads, and its disk is quick.
  bool is_due(size_t writes, bool others_in_flight, bool commits_at_once) {
    const bool grew = writes > std::exchange(writes_, writes);
    // With many writes, keeping the log and the applier busy gains more than a larger batch.
    const size_t load = std::max(writes, others_in_flight ? sent_writes_ : 0);
    if (commits_at_once && load >= kManyWrites) return true;
    return !grew || ++turns_ >= kGrowingTurnsMax;
  }
  void sent(size_t writes) {
    sent_writes_ = writes;
    writes_ = turns_ = 0;
  }

 private:
  static constexpr size_t kGrowingTurnsMax = 8;
  static constexpr size_t kManyWrites = 64;

  size_t writes_ = 0;       // at the last decision
  size_t sent_writes_ = 0;  // of the previous batch
  size_t turns_ = 0;
};

}  // namespace kvorum::server
