#include "server/cache/disk_ceiling.h"

#include <algorithm>
#include <chrono>

namespace kvorum::server {

namespace {

constexpr uint64_t kWorkingBytesMax = 1 << 30;
// Checkpoints move the room back and forth, so a shortage outlasts its last sign.
constexpr std::chrono::seconds kShortageLasts{3};
constexpr std::chrono::seconds kCeilingStepPeriod{1};

}  // namespace

uint64_t DiskRoom::working_bytes() const {
  return std::clamp(file_bytes / 8, last_bytes, kWorkingBytesMax);
}

bool DiskRoom::is_short() const {
  return budget_bytes < last_bytes + working_bytes();
}

bool DiskRoom::is_scarce() const {
  return budget_bytes < last_bytes + working_bytes() / 2;
}

std::optional<uint64_t> DiskCeiling::follow(Monotonic now, const command::CachePool& pool,
                                            DiskRoom room,
                                            const FunctionRef<uint64_t()>& reusable_bytes) {
  if (!room.is_short()) return std::nullopt;
  // While keys are counted, the pool only seems to grow.
  if (now >= valid_until_ || pool.is_counting) {
    bytes_ = pool.bytes;
    next_step_ = now + kCeilingStepPeriod;
  }
  valid_until_ = now + kShortageLasts;
  if (pool.is_counting) return std::nullopt;
  if (room.is_scarce() && now >= next_step_) {
    next_step_ = now + kCeilingStepPeriod;
    if (room.budget_bytes == 0 || reusable_bytes() < room.working_bytes()) {
      bytes_ = std::min(bytes_, pool.bytes) / 8 * 7;
    }
  }
  return std::max(bytes_, kBytesMin);
}

}  // namespace kvorum::server
