// GroupCommit: decides when waiting writes go on towards the log. On a slow disk, clients that wait
// for their replies fall into two groups that take turns, and each write waits for two syncs. So
// writes wait until the previous group is answered, and then briefly for its writers to write
// again. One write of each is enough: a client that sends its requests one by one works while the
// disk syncs. Each client loop joins its clients in this way, and the raft stage joins the loops
// and the members that forward. Pure.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_set>

#include "base/clock.h"

namespace kvorum::replica {

// How long a sync of the log takes: a moving average, to which one stall adds little.
Monotonic average_sync(Monotonic average, Monotonic took);

class GroupCommit {
 public:
  // Groups take longer to come back than single clients.
  enum class Writers : bool { kClients, kGroups };
  explicit GroupCommit(Writers writers) : writers_(writers) {}

  void set_sync(Monotonic average) { sync_ = average; }
  // Otherwise nothing waits.
  bool has_slow_disk() const { return sync_ >= kSlowSync; }

  void add(uint64_t writer, size_t writes, size_t bytes = 0);
  bool is_unanswered(uint64_t writer) const {
    return waiting_.contains(writer) || sent_.contains(writer);
  }
  // Until when the writes wait, unless something happens. nullopt: send them all now. Call this
  // also when `is_answered`, which refers to everything that was sent, has changed.
  std::optional<Monotonic> decide(bool is_answered, Monotonic now);
  // The writes were sent without waiting for that.
  void note_sent(Monotonic now);

 private:
  static constexpr std::chrono::microseconds kSlowSync{800};

  void expect_writers(Monotonic now);
  Monotonic deadline() const;
  void judge_wait(Monotonic now);

  const Writers writers_;
  Monotonic sync_{0};

  std::unordered_set<uint64_t> waiting_;
  size_t waiting_writes_ = 0;
  size_t waiting_bytes_ = 0;
  bool has_waited_ = false;

  std::unordered_set<uint64_t> sent_;
  std::optional<Monotonic> sent_at_;  // until the answer

  std::unordered_set<uint64_t> expected_;  // were answered, and have not written since
  size_t answered_writers_ = 0;
  size_t expected_before_ = 0;  // at the last decision
  Monotonic answered_at_{0};
  Monotonic returned_at_{0};  // when an expected writer last came

  uint32_t vain_waits_ = 0;
  Monotonic paused_until_{0};
};

}  // namespace kvorum::replica
