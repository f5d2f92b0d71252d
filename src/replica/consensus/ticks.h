// Ticks: the raft stage's time, counted in the ticks that the core has been given. Each tick stands
// for the moment at which it was due. Owned by the raft stage.
#pragma once

#include <chrono>
#include <cstdint>

#include "base/clock.h"
#include "raft/core.h"
#include "replica/consensus/options.h"

namespace kvorum::replica {

class Ticks {
 public:
  // The first tick is due at `now`.
  Ticks(const RaftStageOptions& options, Monotonic now)
      : options_(options), started_(now - Monotonic(options.tick)) {}

  uint64_t now() const { return count_; }
  uint64_t of(std::chrono::milliseconds time) const {
    return static_cast<uint64_t>(time / options_.tick);
  }
  uint64_t after(std::chrono::milliseconds time) const { return count_ + of(time); }
  Monotonic due_at(uint64_t tick) const { return started_ + tick * Monotonic(options_.tick); }

  // Gives the core every tick that is due.
  void advance(raft::Core& core, Monotonic now) {
    const auto due = static_cast<uint64_t>((now - started_) / options_.tick);
    if (due > count_ + kAtOnceMax) count_ = due - kAtOnceMax;
    for (; count_ < due; ++count_) core.tick();
  }

 private:
  // After a pause, a machine must not be busy with the ticks that it missed. These are enough for
  // every timeout.
  static constexpr uint64_t kAtOnceMax = 10'000;

  const RaftStageOptions& options_;
  const Monotonic started_;
  uint64_t count_ = 0;
};

}  // namespace kvorum::replica
