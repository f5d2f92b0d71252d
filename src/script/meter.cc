#include "script/meter.h"

#include "base/check.h"
#include "script/heap.h"

namespace kvorum::script {
namespace {

thread_local Meter* running_meter = nullptr;

}  // namespace

Stop Meter::run(const std::function<void()>& work) {
  CHECK(running_meter == nullptr, "a script does not run another one");
  running_meter = this;
  if (setjmp(exit_) == 0) work();
  running_meter = nullptr;
  return stopped_;
}

Meter& current_meter() {
  return *running_meter;
}

void stop(Stop why) {
  running_meter->stopped_ = why;
  std::longjmp(running_meter->exit_, 1);
}

void charge(uint64_t steps) {
  uint64_t& left = running_meter->steps_left_;
  if (steps > left) [[unlikely]] {
    left = 0;
    stop(Stop::kSteps);
  }
  left -= steps;
}

void* resize_block(void* block, size_t old_size, size_t size) {
  // This pays for collecting the block as well.
  constexpr uint64_t kStepsPerBlock = 4;
  void* resized = running_meter->heap().resize(block, old_size, size);
  if (size == 0) return nullptr;
  if (resized == nullptr) stop(running_meter->heap().starved() ? Stop::kStarved : Stop::kMemory);
  charge(kStepsPerBlock);
  charge_bytes(size);
  return resized;
}

}  // namespace kvorum::script
