// Gate: lets the host program's threads use a node, and tells the node when the last one has left.
// Entering never waits. It is shut at first.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

namespace kvorum::embedded {

class Gate {
 public:
  class Pass {
   public:
    explicit Pass(Gate& gate) : state_(gate.own_door().state) {
      uint32_t now = state_.load();
      while ((now & kShut) == 0 && !valid_) valid_ = state_.compare_exchange_weak(now, now + 1);
    }
    ~Pass() {
      if (valid_ && state_.fetch_sub(1) == (kShut | 1)) state_.notify_all();
    }
    Pass(const Pass&) = delete;
    Pass& operator=(const Pass&) = delete;
    explicit operator bool() const { return valid_; }

   private:
    std::atomic<uint32_t>& state_;
    bool valid_ = false;
  };

  void open() {
    for (Door& door : doors_) door.state.fetch_and(~kShut);
  }
  void shut() {
    for (Door& door : doors_) door.state.fetch_or(kShut);
  }
  // After shut().
  void wait_until_empty() {
    for (Door& door : doors_) {
      for (uint32_t now = door.state; now != kShut; now = door.state) door.state.wait(now);
    }
  }

 private:
  static constexpr uint32_t kShut = uint32_t{1} << 31;

  // Threads use different doors, so that they do not contend for one cache line.
  struct alignas(64) Door {
    std::atomic<uint32_t> state{kShut};  // kShut, and the number of threads inside
  };
  Door& own_door() {
    static std::atomic<size_t> threads{0};
    thread_local const size_t number = threads.fetch_add(1);
    return doors_[number % doors_.size()];
  }

  std::array<Door, 32> doors_;
};

}  // namespace kvorum::embedded
