// EventLoop: runs a thread's epoll through libevent and hosts the stages placed on that thread. The
// loop and its connections, timers and listeners belong to the thread that runs it. Other threads
// may only call stop(), post to mailboxes that use the loop's waker, and borrow the loop while it
// sleeps. A stepped loop has neither a thread nor sockets: its LoopDriver runs each turn.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/waker.h"

struct event;
struct event_base;

namespace kvorum::net {

class ConnectionSet;
class Resolver;
class Timer;

struct FreeEvent {
  void operator()(event* e) const;
};
using EventPtr = std::unique_ptr<event, FreeEvent>;

// Runs a stepped loop on a clock of its own, as the simulation does. It must call step() some time
// after each wake(), but not from inside it, and when next_step() is due.
class LoopDriver : public Waker {
 public:
  virtual Monotonic now() const = 0;
};

class EventLoop {
 public:
  EventLoop() : EventLoop(nullptr) {}
  // With a driver, which must outlive it, the loop is stepped and can only connect to LocalPeers.
  explicit EventLoop(LoopDriver* driver);
  // Closes the remaining connections without calling their handlers.
  ~EventLoop();
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  Waker& waker() { return stepped() ? static_cast<Waker&>(*driver_) : waker_; }
  // A hint for any thread: the loop is waiting for events.
  bool asleep() const { return waker_.lent(); }
  // For any thread. If the loop is waiting for events, the caller runs `work` itself instead of
  // waking the loop, and what it appended to connections is sent. `work` may do what is allowed on
  // the loop's thread except use libevent, so it must not create or close connections or set
  // timers. Returns false if the loop is busy or `work` returned false; post the work then.
  template <class Work>
  bool borrow(Work&& work) {
    if (!waker_.borrow()) return false;
    const bool worked = work();
    if (worked) flush_borrowed();
    waker_.give_back();
    return worked;
  }
  ConnectionSet& connections() { return *connections_; }

  // Before run(). The stage must outlive the run.
  void host(Stage& stage) { stages_.push_back(&stage); }
  // Before run(). `hook` is called in every turn after the stages are drained and before output is
  // flushed, for example to post batches that the turn has collected. Hooks run in the order in
  // which they were added.
  void on_turn_end(std::function<void()> hook) { hooks_.push_back(std::move(hook)); }

  // For hooks: the next turn checks the sockets without waiting for them.
  void look_again() { look_again_ = true; }

  // Runs turns until stop(). Work that was posted before stop() is still drained and flushed.
  void run();
  // For any thread, also before run().
  void stop();

  bool stepped() const { return driver_ != nullptr; }
  // One turn of a stepped loop. `feed` takes the place of epoll: it may add and feed connections.
  void step(const std::function<void()>& feed);
  // When a stepped loop needs its next step, unless it is woken before. It may be in the past.
  std::optional<Monotonic> next_step() const;

  // Always true while the loop does not run.
  bool in_loop_thread() const {
    std::thread::id runner = thread_.load();
    return runner == std::thread::id() || runner == std::this_thread::get_id();
  }
  // Monotonic time, read once per turn.
  Monotonic now() const { return now_; }

  // For this module.
  event_base* base() { return base_.get(); }
  // Created when the first host name is resolved.
  Resolver& resolver();
  // Every libevent callback must call this first. It marks the loop as awake, so that posts need no
  // system call.
  void enter_callback() {
    if (polling_) end_poll();
  }

 private:
  friend class Timer;

  // When a timer of a stepped loop is due, and a number that keeps equal times in order.
  using TimerPlace = std::pair<Monotonic, uint64_t>;

  struct FreeBase {
    void operator()(event_base* base) const;
  };

  bool drain_stages();
  bool work();
  bool finish_turn();
  void poll(bool block);
  void end_poll();
  void flush_borrowed();

  LoopDriver* const driver_;
  // The armed timers of a stepped loop.
  std::map<TimerPlace, Timer*> timers_;
  uint64_t timers_set_ = 0;
  // Declared in this order because events must be freed before their base.
  std::unique_ptr<event_base, FreeBase> base_;
  EventWaker waker_;
  EventPtr waker_event_;
  std::unique_ptr<Resolver> resolver_;
  SystemClock clock_;
  Monotonic now_;
  std::unique_ptr<ConnectionSet> connections_;
  std::vector<Stage*> stages_;
  std::vector<std::function<void()>> hooks_;
  std::atomic<bool> stopping_{false};
  std::atomic<std::thread::id> thread_{};
  // In epoll, with no callback called yet.
  bool polling_ = false;
  bool look_again_ = false;
};

}  // namespace kvorum::net
