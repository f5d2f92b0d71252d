// DurationHistogram: counts durations in buckets whose limits double. Any thread may note and read.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cstdint>

#include "base/clock.h"

namespace kvorum {

class DurationHistogram {
 public:
  // Bucket i ends at 2^i microseconds. The last one has no end.
  static constexpr size_t kBuckets = 26;

  void note(Monotonic elapsed) {
    const auto ns = static_cast<uint64_t>(std::max<int64_t>(elapsed.count(), 1));
    const auto bucket = static_cast<size_t>(std::bit_width((ns - 1) / 1000));
    buckets_[std::min(bucket, kBuckets - 1)].fetch_add(1, std::memory_order_relaxed);
    sum_ns_.fetch_add(ns, std::memory_order_relaxed);
  }
  std::array<uint64_t, kBuckets> buckets() const {
    std::array<uint64_t, kBuckets> counts{};
    std::copy(buckets_.begin(), buckets_.end(), counts.begin());
    return counts;
  }
  uint64_t sum_ns() const { return sum_ns_.load(); }

 private:
  std::array<std::atomic<uint64_t>, kBuckets> buckets_{};
  std::atomic<uint64_t> sum_ns_{0};
};

}  // namespace kvorum
