#include "script/meter.h"

#include "base/check.h"

namespace kvorum::script {

Stop Meter::run(const std::function<void()>& work) {
  CHECK(running_meter == nullptr, "a script does not run another one");
  running_meter = this;
  if (setjmp(exit_) == 0) work();
  running_meter = nullptr;
  return stopped_;
}

void Meter::touch_far(uintptr_t offset) {
  constexpr uint64_t kStepsPerMiss = 8;
  // Keeps arrays whose distance is a power of two from evicting each other all the time.
  constexpr uint64_t kSpread = 197;
  const auto region = static_cast<uint16_t>(offset / kCachedBytes);
  uint16_t& cached = cached_pages_[(offset / kPageBytes + region * kSpread) % cached_pages_.size()];
  if (cached == region) return;
  cached = region;
  charge(kStepsPerMiss);
}

void stop(Stop why) {
  running_meter->stopped_ = why;
  std::longjmp(running_meter->exit_, 1);
}

void* resize_block(void* block, size_t old_size, size_t size) {
  // This pays for filling and releasing the block as well.
  constexpr uint64_t kStepsPerBlock = 4;
  constexpr uint64_t kAllocatedBytesPerStep = 16;
  Meter& meter = current_meter();
  void* resized = meter.heap().resize(block, old_size, size);
  meter.new_blocks += (resized != nullptr ? 1 : 0) - (block != nullptr ? 1 : 0);
  if (size == 0) return nullptr;
  if (resized == nullptr) stop(meter.heap().starved() ? Stop::kStarved : Stop::kMemory);
  meter.charge(kStepsPerBlock + size / kAllocatedBytesPerStep);
  if (meter.cost_model().thorough) meter.touch(resized);
  return resized;
}

}  // namespace kvorum::script
