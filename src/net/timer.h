// Timer: calls back once or regularly on its loop's thread. Its resolution is the kernel's coarse
// clock (4 ms). A regular timer that is delayed skips missed calls, so use a Clock to measure
// elapsed time. The callback may set, cancel or destroy the timer.
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>

#include "net/event_loop.h"

namespace kvorum::net {

class Timer {
 public:
  Timer(EventLoop& loop, std::function<void()> callback);
  ~Timer();
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  // Both replace the previous setting.
  void once(std::chrono::milliseconds delay) { set(delay, false); }
  // A period below one millisecond is rounded up to one.
  void every(std::chrono::milliseconds period) {
    set(std::max(period, std::chrono::milliseconds(1)), true);
  }
  void cancel();
  bool armed() const;

 private:
  friend class EventLoop;

  void set(std::chrono::milliseconds delay, bool again);
  static void fired(int fd, short what, void* self);
  void arm_stepped(std::chrono::milliseconds delay);
  void fire_stepped();

  EventLoop& loop_;
  // Shared with a running callback, which may destroy the timer.
  std::shared_ptr<std::function<void()>> callback_;
  EventPtr event_;
  // These replace the event on a stepped loop.
  std::optional<EventLoop::TimerPlace> place_;
  std::optional<std::chrono::milliseconds> period_;
};

}  // namespace kvorum::net
