// Promise: passes an outcome to threads that wait for it, or to a callback. Any thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "embedded/outcome.h"

namespace kvorum::embedded {

// A negative timeout means none. Returns whether the condition holds.
template <class Condition>
bool wait_for(std::condition_variable& changed, std::unique_lock<std::mutex>& lock,
              int64_t timeout_ms, const Condition& condition) {
  constexpr std::chrono::milliseconds kCentury = std::chrono::years(100);
  if (timeout_ms == 0) return condition();
  const auto timeout =
      timeout_ms < 0 ? kCentury : std::min(kCentury, std::chrono::milliseconds(timeout_ms));
  return changed.wait_for(lock, timeout, condition);
}

class Promise {
 public:
  Promise() = default;
  explicit Promise(Outcome outcome) : outcome_(std::move(outcome)), ready_(true) {}

  // Once. The caller must share the ownership of this object.
  void fulfil(Outcome outcome) {
    std::unique_lock lock(mutex_);
    outcome_ = std::move(outcome);
    ready_.store(true, std::memory_order_release);
    const std::function<void()> next = std::exchange(next_, nullptr);
    lock.unlock();
    fulfilled_.notify_all();
    if (next) next();
  }

  // Null after the timeout.
  const Outcome* wait(int64_t timeout_ms = -1) {
    const auto ready = [this] { return ready_.load(std::memory_order_acquire); };
    if (ready()) return &outcome_;
    std::unique_lock lock(mutex_);
    return wait_for(fulfilled_, lock, timeout_ms, ready) ? &outcome_ : nullptr;
  }

  // Once. `next` runs now, or within fulfil().
  void then(std::function<void()> next) {
    std::unique_lock lock(mutex_);
    if (!ready_.load()) return next_.swap(next);
    lock.unlock();
    next();
  }

 private:
  std::mutex mutex_;
  std::condition_variable fulfilled_;
  Outcome outcome_;
  std::atomic<bool> ready_{false};
  std::function<void()> next_;
};

}  // namespace kvorum::embedded
