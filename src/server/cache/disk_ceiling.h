// DiskCeiling: the size to which a leader holds a pool of caches while the disks are short of room.
// An eviction gives the disk nothing back at once, but later writes reuse its space in the store's
// files. So the ceiling is first the size that the pool has reached. It only sinks if the room
// keeps shrinking, and slowly, so that checkpoints and compactions can show what it has freed.
// Used by one thread.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>

#include "base/clock.h"
#include "base/function_ref.h"
#include "state/cache/caches.h"

namespace kvorum::server {

struct DiskRoom {
  // Whether caches must not grow any more.
  bool is_short() const;
  // Whether writes will soon be refused.
  bool is_scarce() const;
  // The room that the log and the checkpoints of a busy cache need.
  uint64_t working_bytes() const;

  uint64_t budget_bytes = std::numeric_limits<uint64_t>::max();  // see SpaceBudget::room()
  uint64_t file_bytes = 0;                                       // of the store
  // The budget has so much until the disk is low (DiskWatch::room_for_budget).
  uint64_t last_bytes = 16 << 20;
};

class DiskCeiling {
 public:
  // No ceiling is lower. So little would not help the disk, and new keys would be evicted at once.
  static constexpr uint64_t kBytesMin = 4 << 20;

  // Call this at least once a second while the room is short. Nothing: the pool may grow.
  // `reusable_bytes` gives the free space within the store's files.
  std::optional<uint64_t> follow(Monotonic now, const command::CachePool& pool, DiskRoom room,
                                 const FunctionRef<uint64_t()>& reusable_bytes);

 private:
  uint64_t bytes_ = 0;
  Monotonic valid_until_{0};
  Monotonic next_step_{0};
};

}  // namespace kvorum::server
