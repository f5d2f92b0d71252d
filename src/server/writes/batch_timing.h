// BatchTiming: decides when a client loop sends its batch. Requests come in bursts, because replies
// leave in bursts, so the next look at the sockets may find more writes to share a sync.
//
// On a slow disk, clients that wait for their replies fall into two groups that take turns, and
// each write waits for two syncs. So the only loop of a leader makes group commits: it keeps the
// batch until the previous one is answered, and briefly waits for those clients to write again. One
// write of each is enough: a client that sends its requests one by one works while the disk syncs.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_set>
#include <utility>

#include "base/clock.h"

namespace kvorum::server {

class BatchTiming {
 public:
  enum class Next : uint8_t { kSend, kLookAgain, kAwaitOutcome };

  // Call this regularly, with the totals of the log. `sole`: this is the only loop of a leader.
  void note_syncs(uint64_t count, Monotonic time, bool sole) {
    const auto recent = static_cast<int64_t>(count - std::exchange(syncs_, count));
    const Monotonic took = time - std::exchange(time_of_syncs_, time);
    if (recent > 0) sync_ = std::min<Monotonic>(took / recent, kSyncMax);
    // With distant members, batches must overlap.
    const std::optional<Monotonic> commit = std::exchange(fastest_commit_, std::nullopt);
    if (recent > 0 && commit) is_distant_ = *commit > 2 * took / recent + kSlowSync;
    if (!sole || is_distant_) sync_ = Monotonic(0);
  }
  // A batch has waited so long for its commit.
  void note_commit(Monotonic time) {
    fastest_commit_ = std::min(fastest_commit_.value_or(time), time);
  }
  bool groups_commits() const { return sync_ >= kSlowSync; }

  // A batch was answered. Call expect() for the connections of its writes, and has_written() for
  // those of the next batch, now and as they come.
  void answered(Monotonic now) { answered_at_ = grew_at_ = now; }
  void expect(uint64_t session) { expected_.insert(session); }
  void has_written(uint64_t session) {
    if (!expected_.empty()) expected_.erase(session);
  }

  // For the end of a turn in which the batch has `writes`, at least one.
  Next decide(size_t writes, bool others_in_flight, Monotonic now) {
    if (writes_ == 0) began_at_ = now;
    const bool grew = writes > std::exchange(writes_, writes);
    if (grew) grew_at_ = now;
    if (groups_commits() && now - began_at_ < 4 * sync_) {
      if (others_in_flight) return Next::kAwaitOutcome;
      if (!expected_.empty() && now - grew_at_ < sync_ / 8 && now - answered_at_ < sync_) {
        return Next::kLookAgain;
      }
    }
    // With many writes, keeping the log and the applier busy gains more than a larger batch.
    const size_t load = std::max(writes, others_in_flight ? sent_writes_ : 0);
    if (has_own_quick_disk() && load >= kManyWrites) return Next::kSend;
    return grew && ++turns_ < kGrowingTurnsMax ? Next::kLookAgain : Next::kSend;
  }
  void sent(size_t writes) {
    sent_writes_ = writes;
    writes_ = turns_ = 0;
    if (!expected_.empty()) expected_.clear();
  }

 private:
  static constexpr size_t kGrowingTurnsMax = 8;
  static constexpr size_t kManyWrites = 64;
  static constexpr std::chrono::microseconds kSlowSync{800};
  static constexpr std::chrono::milliseconds kSyncMax{4};  // limits the waits

  bool has_own_quick_disk() const { return sync_ > Monotonic(0) && !groups_commits(); }

  uint64_t syncs_ = 0;
  Monotonic time_of_syncs_{0};
  Monotonic sync_{0};  // the recent average; 0 if unknown, or if the loop is not `sole`
  std::optional<Monotonic> fastest_commit_;  // since note_syncs()
  bool is_distant_ = false;
  size_t writes_ = 0;       // at the last decision
  size_t sent_writes_ = 0;  // of the previous batch
  std::unordered_set<uint64_t> expected_;
  size_t turns_ = 0;
  Monotonic began_at_{0};
  Monotonic grew_at_{0};
  Monotonic answered_at_{0};
};

}  // namespace kvorum::server
