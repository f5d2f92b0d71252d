#include "net/event_loop.h"

#include <event2/event.h>
#include <sys/socket.h>

#include <mutex>
#include <utility>

#include "base/check.h"
#include "base/compartment.h"
#include "net/connection_set.h"
#include "net/resolver.h"
#include "net/timer.h"

namespace kvorum::net {

namespace {

// How often stages are drained before output is flushed, and how often that is repeated before
// sockets get their turn. Stages that keep giving each other work must not starve the sockets.
constexpr int kDrainsMax = 16;
constexpr int kFlushesMax = 4;

// libevent ends the process if this returns.
void on_fatal_error(int) {
  if (Compartment* compartment = Compartment::current())
    compartment->fail("libevent cannot continue; the process may be out of file descriptors");
}

event_base* make_base() {
  static std::once_flag once;
  std::call_once(once, event_set_fatal_callback, on_fatal_error);
  event_config* config = event_config_new();
  CHECK(config != nullptr);
  // One thread owns the loop, so libevent needs no lock. Its epoll changelist is not used either:
  // connections register once and live long, so it would save nothing, and it would delay removals
  // until after the descriptor is closed.
  event_config_set_flag(config, EVENT_BASE_FLAG_NOLOCK);
  event_config_set_flag(config, EVENT_BASE_FLAG_IGNORE_ENV);
  event_config_avoid_method(config, "select");
  event_config_avoid_method(config, "poll");
  event_base* base = event_base_new_with_config(config);
  event_config_free(config);
  CHECK(base != nullptr, "libevent can't use epoll here");
  return base;
}

void on_wake(evutil_socket_t, short, void* loop) {
  static_cast<EventLoop*>(loop)->enter_callback();
}

// Clients and peers must not keep waiting for a loop that has halted. Listeners are only known to
// libevent, and paused connections only to the set.
void shut_down_sockets(event_base* base, const ConnectionSet& connections) {
  const auto shut_down = [](const event_base*, const event* one, void*) {
    if ((event_get_events(one) & (EV_READ | EV_WRITE)) != 0)
      (void)shutdown(event_get_fd(one), SHUT_RDWR);
    return 0;
  };
  event_base_foreach_event(base, shut_down, nullptr);
  for (const auto& connection : connections.all()) (void)shutdown(connection->fd(), SHUT_RDWR);
}

}  // namespace

void FreeEvent::operator()(event* e) const {
  event_free(e);
}
void EventLoop::FreeBase::operator()(event_base* base) const {
  event_base_free(base);
}

EventLoop::EventLoop(LoopDriver* driver)
    : driver_(driver),
      base_(stepped() ? nullptr : make_base()),
      now_(stepped() ? driver->now() : clock_.monotonic()),
      connections_(std::make_unique<ConnectionSet>(*this)) {
  if (stepped()) return;
  // Edge-triggered: every write to an eventfd is an edge, so the eventfd never has to be read.
  waker_event_.reset(
      event_new(base_.get(), waker_.fd(), EV_READ | EV_PERSIST | EV_ET, on_wake, this));
  CHECK(waker_event_ != nullptr && event_add(waker_event_.get(), nullptr) == 0);
}

EventLoop::~EventLoop() = default;

void EventLoop::run() {
  CHECK(!stepped());
  thread_.store(std::this_thread::get_id());
  const BeforeHalt hang_up([this] { shut_down_sockets(base_.get(), *connections_); });
  run_contained([this] {
    while (true) {
      bool last_turn = stopping_.load();
      bool more = finish_turn();
      if (last_turn) break;
      poll(!more && !std::exchange(look_again_, false));
    }
  });
  thread_.store(std::thread::id());
  stopping_.store(false);
}

void EventLoop::step(const std::function<void()>& feed) {
  CHECK(stepped());
  now_ = driver_->now();
  look_again_ = false;
  feed();
  // As with sockets, handlers get their input before the stages are drained.
  connections_->attend();
  // A timer that is set meanwhile waits for the next step, even if it has no delay.
  const TimerPlace end(now_, timers_set_);
  while (!timers_.empty() && timers_.begin()->first < end) timers_.begin()->second->fire_stepped();
  if (finish_turn()) look_again_ = true;
}

std::optional<Monotonic> EventLoop::next_step() const {
  if (look_again_) return now_;
  if (timers_.empty()) return std::nullopt;
  return timers_.begin()->first.first;
}

void EventLoop::stop() {
  stopping_.store(true);
  waker_.wake();
}

Resolver& EventLoop::resolver() {
  if (!resolver_) resolver_ = std::make_unique<Resolver>(*this);
  return *resolver_;
}

bool EventLoop::drain_stages() {
  bool worked = false;
  for (Stage* stage : stages_) worked |= stage->drain();
  return worked;
}

bool EventLoop::work() {
  bool worked = drain_stages();
  return connections_->attend() || worked;
}

// True if there is more to do, so epoll must not block.
bool EventLoop::finish_turn() {
  for (int flushes = 0; flushes < kFlushesMax; ++flushes) {
    for (int drains = 0; drains < kDrainsMax && work(); ++drains) {
    }
    for (auto& hook : hooks_) hook();
    connections_->flush();
    // Hooks may have posted to a stage of this loop.
    if (!work()) return false;
  }
  return true;
}

void EventLoop::poll(bool block) {
  polling_ = true;
  if (block) {
    waker_.prepare_sleep();
    if (drain_stages() || stopping_.load()) {
      waker_.cancel_sleep();
      block = false;
    } else {
      waker_.lend();
    }
  }
  int result = event_base_loop(base_.get(), EVLOOP_ONCE | (block ? 0 : EVLOOP_NONBLOCK));
  CHECK(result >= 0, "libevent's epoll failed");
  enter_callback();
}

void EventLoop::end_poll() {
  polling_ = false;
  waker_.cancel_sleep();
  halt_if_failed();
  now_ = clock_.monotonic();
}

void EventLoop::flush_borrowed() {
  if (!connections_->flush_borrowed()) waker_.wake();
}

}  // namespace kvorum::net
