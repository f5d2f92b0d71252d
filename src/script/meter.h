// Meter: counts the work of the script that runs on this thread, and stops it at its limit. A step
// is one instruction of Lua, or other work of about five nanoseconds. What is charged must be the
// same on every node. Lua calls the C library without any context, so the thread knows its meter.
#pragma once

#include <csetjmp>
#include <cstdint>
#include <functional>

namespace kvorum::script {

class Heap;

// Why a script was stopped. It cannot catch this.
enum class Stop : uint8_t { kNone, kSteps, kMemory, kStarved, kByHost };

// Only during Meter::run().
[[noreturn]] void stop(Stop why);

class Meter {
 public:
  Meter(Heap& heap, uint64_t steps) : heap_(heap), steps_left_(steps) {}

  // Unless this returns kNone, `work` was left halfway, and the heap's content is useless.
  Stop run(const std::function<void()>& work);
  uint64_t steps_left() const { return steps_left_; }
  Heap& heap() { return heap_; }

 private:
  friend void charge(uint64_t steps);
  friend void stop(Stop why);

  Heap& heap_;
  uint64_t steps_left_;
  Stop stopped_ = Stop::kNone;
  std::jmp_buf exit_{};
};

// Only during Meter::run().
Meter& current_meter();
void charge(uint64_t steps);
// Heap::resize, but stops the script instead of failing.
void* resize_block(void* block, size_t old_size, size_t size);

// For bytes that are copied or compared as a block.
inline void charge_bytes(uint64_t bytes) {
  constexpr uint64_t kBytesPerStep = 16;
  charge(bytes / kBytesPerStep);
}

}  // namespace kvorum::script
