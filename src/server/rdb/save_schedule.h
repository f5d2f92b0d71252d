// SaveSchedule: when a node writes Redis' dump unasked, and when it removes an append-only file
// that has become outdated. It does no I/O. Used by one thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>

#include "base/clock.h"
#include "config/redis_persistence.h"

namespace kvorum::server {

class SaveSchedule {
 public:
  // Long enough for a backup job to copy the file that it has asked for.
  static constexpr std::chrono::minutes kOutdatedAofStays{10};

  // A dump that is outdated at the start is replaced at once.
  void begin(Monotonic now, bool is_outdated);
  void dumped(Monotonic now);
  void failed(Monotonic began, Monotonic now);
  bool is_dump_due(std::span<const config::SavePoint> points, uint64_t changes,
                   Monotonic now) const;

  void wrote_aof(Monotonic now) { aof_written_at_ = now; }
  void removed_aof() { aof_written_at_.reset(); }
  bool is_aof_removal_due(uint64_t changes, Monotonic now) const;

 private:
  std::optional<Monotonic> dumped_at_;  // nullopt: too long ago
  Monotonic retry_at_{0};
  std::optional<Monotonic> aof_written_at_;
};

}  // namespace kvorum::server
