// Turn: a lock that is given in the order of asking, so that a busy applier cannot keep a
// write-back out. It may be released by another thread than the one that took it.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>

#include "base/compartment.h"

namespace kvorum::storage {

class Turn {
 public:
  void lock() {
    std::unique_lock guard(mutex_);
    for (const uint64_t ticket = next_++; ticket != served_;) {
      changed_.wait_for(guard, std::chrono::milliseconds(100));
      // In an embedded node that has failed, the turn never comes.
      guard.unlock();
      halt_if_failed();
      guard.lock();
    }
  }
  bool try_lock() {
    const std::lock_guard guard(mutex_);
    if (next_ != served_) return false;
    ++next_;
    return true;
  }
  void unlock() {
    const std::lock_guard guard(mutex_);
    if (++served_ != next_) changed_.notify_all();
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  uint64_t next_ = 0;
  uint64_t served_ = 0;
};

}  // namespace kvorum::storage
