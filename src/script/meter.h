// Meter: counts the work of the script that runs on this thread, and stops it at its limit. A step
// is one instruction of Lua, or other work of about ten nanoseconds. What is charged must be the
// same on every node. Lua calls the C library without any context, so the thread knows its meter.
#pragma once

#include <array>
#include <csetjmp>
#include <cstdint>
#include <functional>

#include "script/cost_model.h"
#include "script/heap.h"

namespace kvorum::script {

// Why a script was stopped. It cannot catch this.
enum class Stop : uint8_t { kNone, kSteps, kMemory, kStarved, kByHost };

// Only during Meter::run().
[[noreturn]] void stop(Stop why);

struct HandledCall;

class Meter {
 public:
  Meter(Heap& heap, const CostModel& cost_model, uint64_t steps)
      : heap_(heap),
        base_(heap.base()),
        cost_model_(cost_model),
        steps_(steps),
        steps_left_(steps) {}

  // Unless this returns kNone, `work` was left halfway, and the heap's content is useless.
  Stop run(const std::function<void()>& work);
  uint64_t steps_left() const { return steps_left_; }
  uint64_t steps_taken() const { return steps_ - steps_left_; }
  Heap& heap() { return heap_; }
  const CostModel& cost_model() const { return cost_model_; }

  void charge(uint64_t steps) {
    if (steps > steps_left_) [[unlikely]] {
      steps_left_ = 0;
      stop(Stop::kSteps);
    }
    steps_left_ -= steps;
  }

  // Charges for a cache miss if the address is in the heap, and a model of the processor's cache
  // lacks its page. The model only sees offsets, so it is the same on every node.
  void touch(const void* address) {
    const uintptr_t offset =
        reinterpret_cast<uintptr_t>(address) - reinterpret_cast<uintptr_t>(base_);
    if (offset - kCachedBytes < kAnySizeCosts.heap_bytes_max - kCachedBytes) touch_far(offset);
  }
  static constexpr uint64_t kCachedBytes = 2 << 20;

  // All slots of this table before `slot` are empty (lua_tables.cc).
  struct EmptyPrefix {
    const void* table = nullptr;
    size_t slot = 0;
  };
  EmptyPrefix empty_prefix;
  int64_t new_blocks = 0;  // allocated minus released
  // The innermost one (lua_errors.cc).
  HandledCall* handled_call = nullptr;

 private:
  friend void stop(Stop why);
  void touch_far(uintptr_t offset);

  static constexpr uint64_t kPageBytes = 4096;

  Heap& heap_;
  const char* const base_;
  const CostModel cost_model_;
  const uint64_t steps_;
  uint64_t steps_left_;
  Stop stopped_ = Stop::kNone;
  std::jmp_buf exit_{};
  std::array<uint16_t, kCachedBytes / kPageBytes> cached_pages_{};
};

inline constinit thread_local Meter* running_meter = nullptr;

// The rest only works during Meter::run().
inline Meter& current_meter() {
  return *running_meter;
}

inline bool runs_full_lua() {
  return current_meter().cost_model().full_lua;
}

inline void charge(uint64_t steps) {
  current_meter().charge(steps);
}

// For work that only a thorough cost model counts.
inline void surcharge(uint64_t steps) {
  Meter& meter = current_meter();
  if (meter.cost_model().thorough) meter.charge(steps);
}

// For bytes that are copied or compared as a block.
inline void charge_bytes(uint64_t bytes) {
  Meter& meter = current_meter();
  meter.charge(bytes >> meter.cost_model().copied_bytes_shift);
}

// Heap::resize, but stops the script instead of failing.
void* resize_block(void* block, size_t old_size, size_t size);

}  // namespace kvorum::script
