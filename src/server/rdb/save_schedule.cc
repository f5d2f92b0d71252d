#include "server/rdb/save_schedule.h"

#include <algorithm>

namespace kvorum::server {

void SaveSchedule::begin(Monotonic now, bool is_outdated) {
  dumped_at_ = is_outdated ? std::nullopt : std::optional(now);
}

void SaveSchedule::dumped(Monotonic now) {
  dumped_at_ = now;
  retry_at_ = now;
}

// An attempt may fill the disk before it fails, so attempts take only a small share of the time.
void SaveSchedule::failed(Monotonic began, Monotonic now) {
  constexpr std::chrono::seconds kPauseMin{5};
  constexpr int kPausePerAttempt = 10;
  retry_at_ = now + std::max<Monotonic>(kPauseMin, kPausePerAttempt * (now - began));
}

bool SaveSchedule::is_dump_due(std::span<const config::SavePoint> points, uint64_t changes,
                               Monotonic now) const {
  if (changes == 0 || points.empty() || now < retry_at_) return false;
  if (!dumped_at_) return true;
  const auto age = std::chrono::floor<std::chrono::seconds>(now - *dumped_at_);
  return std::ranges::any_of(points, [&](const config::SavePoint& point) {
    return changes >= point.changes && age >= point.age;
  });
}

bool SaveSchedule::is_aof_removal_due(uint64_t changes, Monotonic now) const {
  return aof_written_at_ && changes > 0 && now - *aof_written_at_ >= kOutdatedAofStays;
}

}  // namespace kvorum::server
