// Alarm: a timer for waits below a millisecond, which the timers of an event loop cannot measure.
// Its own thread calls back. Any thread may set it, and that wakes no thread.
#pragma once

#include <functional>
#include <optional>
#include <thread>

#include "base/clock.h"
#include "base/waker.h"

namespace kvorum {

class Alarm {
 public:
  Alarm();
  ~Alarm();
  Alarm(const Alarm&) = delete;
  Alarm& operator=(const Alarm&) = delete;

  void start(std::function<void()> ring);
  // No callback follows. Safe to call twice.
  void stop();
  // Replaces the previous setting. `time` is that of SystemClock; nullopt cancels.
  void set(std::optional<Monotonic> time) const;

 private:
  const int timer_;
  EventWaker stop_;
  std::thread thread_;
};

}  // namespace kvorum
