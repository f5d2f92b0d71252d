// Stage: what a host runs. Waker: how a mailbox tells the host of its stage that there is work.
// EventWaker wakes a thread through an eventfd, and costs nothing while that thread is awake. While
// the thread sleeps, another one may borrow its state instead of waking it for a moment's work.
// InlineWaker has no thread: the posting thread runs the stage, one thread at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

namespace kvorum {

class Waker {
 public:
  virtual ~Waker() = default;
  virtual void wake() = 0;
};

// A stage takes its input from mailboxes and posts its output to others.
class Stage {
 public:
  virtual ~Stage() = default;
  // Handles the messages that are in the mailboxes now. False if there was nothing to do.
  virtual bool drain() = 0;
  // The same on a thread that has other work (SharedHost). A stage that leaves long work undone
  // wakes its host again.
  virtual bool drain_briefly() { return drain(); }
};

// The consumer starts awake. To sleep it calls `prepare_sleep`, checks every mailbox once more,
// waits for `fd` and calls `woken`. A post between the check and the wait makes `fd` readable.
class EventWaker final : public Waker {
 public:
  EventWaker();
  ~EventWaker() override;
  EventWaker(const EventWaker&) = delete;
  EventWaker& operator=(const EventWaker&) = delete;

  void wake() override;
  int fd() const { return fd_; }
  void prepare_sleep() { state_.store(State::kDozing); }
  // Call this if there was work after all. Blocks while the consumer's state is borrowed.
  void cancel_sleep();
  // Marks the consumer awake, as cancel_sleep() does, and empties the eventfd.
  void woken();
  // Blocks until `fd` is readable, then calls `woken`. For threads without an event loop.
  void wait();

  // Called between the last check and the wait. From now on the consumer touches none of its state
  // until it is woken, so another thread may borrow it.
  void lend();
  // A hint for any thread: the consumer is waiting and can be borrowed.
  bool lent() const { return state_.load(std::memory_order_relaxed) == State::kAsleep; }
  // For any other thread. After true, the caller owns the consumer's state until `give_back`, and
  // the consumer stays in its wait. False if it is not lent or already borrowed.
  [[nodiscard]] bool borrow();
  void give_back();

 private:
  enum class State : uint8_t {
    kAwake,
    kDozing,    // checking once more, or waiting
    kAsleep,    // waiting
    kBorrowed,  // another thread uses its state
    kWanted,    // borrowed, and woken meanwhile
  };

  void signal();

  int fd_;
  std::atomic<State> state_{State::kAwake};
};

// Runs its stage on the posting thread. While one thread runs it, others only add their message,
// and the running thread checks again before it stops. The stage itself may post only to other
// hosts or to its own mailboxes; this never runs it recursively.
class InlineWaker final : public Waker {
 public:
  void attach(Stage& stage) { stage_ = &stage; }
  void wake() override;

 private:
  Stage* stage_ = nullptr;
  // The number of wakes not served yet. The thread that raises it from zero runs the stage.
  std::atomic<unsigned> pending_{0};
};

}  // namespace kvorum
