// StageThread: a thread that only waits, drains its stages, and waits again. It hosts every stage
// that may block on a disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include "base/background.h"
#include "base/thread_stacks.h"
#include "base/waker.h"

namespace kvorum {

class StageThread {
 public:
  // `name` is shown by the operating system, at most 15 bytes.
  explicit StageThread(std::string name, Pace pace = Pace::kEqual, Stack stack = Stack::kShallow)
      : name_(std::move(name)), pace_(pace), stack_(stack) {}
  ~StageThread() { stop(); }
  StageThread(const StageThread&) = delete;
  StageThread& operator=(const StageThread&) = delete;

  Waker& waker() { return waker_; }
  // Before start(). The stage must outlive the thread.
  void host(Stage& stage) { stages_.push_back(&stage); }
  void start();
  // Drains what has been posted so far, then joins. Safe to call twice.
  void stop();

 private:
  void run();
  bool drain_all();

  const std::string name_;
  const Pace pace_;
  const Stack stack_;
  EventWaker waker_;
  std::vector<Stage*> stages_;
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace kvorum
