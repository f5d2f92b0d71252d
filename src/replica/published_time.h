// PublishedTime: the cluster time (see ClusterTime) as a function of this node's monotonic clock,
// and the last time that its leader sent. Written by the raft stage, read by any thread. Neither
// decreases while the leader stays the same.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "base/clock.h"

namespace kvorum::replica {

class PublishedTime {
 public:
  UnixMillis at(Monotonic now) const {
    const int64_t offset_us = offset_us_.load(std::memory_order_acquire);
    const int64_t floor_us = floor_us_.load(std::memory_order_relaxed);
    return static_cast<UnixMillis>(std::max(floor_us, now.count() / 1000 + offset_us)) / 1000;
  }
  // `offset_us`: cluster time minus monotonic time, from `now` on.
  void set(int64_t offset_us, Monotonic now) {
    const int64_t before = offset_us_.load(std::memory_order_relaxed);
    if (offset_us < before) {
      // Stored first, so that a reader of the smaller offset also sees this floor.
      const int64_t seen = now.count() / 1000 + before + kReadersAheadUs;
      if (seen > floor_us_.load(std::memory_order_relaxed)) {
        floor_us_.store(seen, std::memory_order_relaxed);
      }
    }
    offset_us_.store(offset_us, std::memory_order_release);
  }

  // The time by which reads judge what has expired. On a follower this is the last time that the
  // leader sent, not an estimate of the current time: otherwise keys could be gone here that the
  // leader still has. 0: only the log decides.
  UnixMillis for_reads(Monotonic now) const {
    return leads_.load(std::memory_order_acquire) ? at(now) : told_.load(std::memory_order_acquire);
  }
  void lead() { leads_.store(true, std::memory_order_release); }
  void set_told(UnixMillis time) {
    if (time > told_.load(std::memory_order_relaxed)) told_.store(time, std::memory_order_release);
  }
  // This node no longer leads. What its own clients have seen expire stays expired for the reads
  // that are already granted.
  void leader_lost(Monotonic now) {
    if (!leads_.load(std::memory_order_relaxed)) return;
    set_told(at(now + std::chrono::microseconds(kReadersAheadUs)));
    leads_.store(false, std::memory_order_release);
  }
  // The next leader's time may be earlier. Reads that it grants must not miss keys that it still
  // has.
  void new_term() { told_.store(0, std::memory_order_release); }

  // for_reads() only applies to states that have this log index: see Grace.
  static constexpr uint64_t kUndecided = UINT64_MAX;
  uint64_t valid_from() const { return valid_from_.load(); }
  void set_valid_from(uint64_t index) { valid_from_.store(index); }

  // By how much the cluster time is behind this node's wall clock. Until the time is known, this is
  // what the last incarnation has stored.
  uint64_t lag_ms() const { return lag_ms_.load(std::memory_order_relaxed); }
  void set_lag_ms(uint64_t ms) { lag_ms_.store(ms, std::memory_order_relaxed); }

 private:
  // Readers may read the clock slightly later than the raft stage did.
  static constexpr int64_t kReadersAheadUs = 1000;

  std::atomic<int64_t> offset_us_{0};
  std::atomic<uint64_t> lag_ms_{0};
  std::atomic<uint64_t> valid_from_{0};
  std::atomic<bool> leads_{false};
  std::atomic<UnixMillis> told_{0};
  std::atomic<int64_t> floor_us_{0};  // what readers may have seen before the offset decreased
};

}  // namespace kvorum::replica
