#include "net/timer.h"

#include <event2/event.h>
#include <event2/event_struct.h>

#include <utility>

#include "base/check.h"

namespace kvorum::net {

Timer::Timer(EventLoop& loop, std::function<void()> callback)
    : loop_(loop),
      callback_(std::make_shared<std::function<void()>>(std::move(callback))),
      event_(loop.stepped() ? nullptr : event_new(loop.base(), -1, 0, fired, this)) {
  CHECK(loop.stepped() || event_ != nullptr);
}

Timer::~Timer() {
  if (place_) cancel();
}

void Timer::set(std::chrono::milliseconds delay, bool again) {
  cancel();
  if (!event_) {
    period_ = again ? std::optional(delay) : std::nullopt;
    return arm_stepped(delay);
  }
  short flags = again ? EV_PERSIST : 0;
  CHECK(event_assign(event_.get(), loop_.base(), -1, flags, fired, this) == 0);
  // libevent would otherwise count from the start of the turn.
  event_base_update_cache_time(loop_.base());
  timeval interval{static_cast<time_t>(delay.count() / 1000),
                   static_cast<suseconds_t>(delay.count() % 1000 * 1000)};
  CHECK(event_add(event_.get(), &interval) == 0);
}

void Timer::cancel() {
  if (event_) event_del(event_.get());
  if (place_) loop_.timers_.erase(*std::exchange(place_, std::nullopt));
}

bool Timer::armed() const {
  if (!event_) return place_.has_value();
  return event_pending(event_.get(), EV_TIMEOUT, nullptr) != 0;
}

void Timer::fired(int, short, void* self) {
  Timer* timer = static_cast<Timer*>(self);
  timer->loop_.enter_callback();
  std::shared_ptr<std::function<void()>> callback = timer->callback_;
  (*callback)();
}

void Timer::arm_stepped(std::chrono::milliseconds delay) {
  const Monotonic due = loop_.driver_->now() + std::max(delay, std::chrono::milliseconds(0));
  place_.emplace(due, loop_.timers_set_++);
  loop_.timers_.emplace(*place_, this);
}

void Timer::fire_stepped() {
  cancel();
  if (period_) arm_stepped(*period_);
  std::shared_ptr<std::function<void()>> callback = callback_;
  (*callback)();
}

}  // namespace kvorum::net
