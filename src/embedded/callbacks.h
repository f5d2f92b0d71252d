// Callbacks: runs the host program's callbacks in order, on a thread that is not part of the node.
// So a slow callback delays only other callbacks, and they still run after the node has failed.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "base/compartment.h"

namespace kvorum::embedded {

class Callbacks {
 public:
  // The thread keeps the object alive until stop().
  static std::shared_ptr<Callbacks> start(std::shared_ptr<spdlog::logger> logger);

  // Any thread. After the thread has ended, the callers take its place, one at a time. So they must
  // not hold a lock.
  void post(std::function<void()> callback);
  // Like post(), but never runs anything. Call flush() after releasing the locks.
  void add(std::function<void()> callback);
  void flush();
  // Waits for the callbacks that were posted, unless the caller is one of them.
  void stop();

 private:
  void run();
  void drain(std::unique_lock<std::mutex>& lock);

  std::shared_ptr<spdlog::logger> logger_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<std::function<void()>> queue_;
  std::thread::id runner_;  // the thread that drains the queue, if any
  bool stopping_ = false;
  bool ended_ = false;
};

}  // namespace kvorum::embedded
