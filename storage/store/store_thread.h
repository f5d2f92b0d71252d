// StoreThread: a thread for the store's background work, such as write-backs between checkpoints.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <thread>

namespace kvorum::storage {

class StoreThread {
 public:
  StoreThread() = default;
  ~StoreThread() { stop(); }
  StoreThread(const StoreThread&) = delete;
  StoreThread& operator=(const StoreThread&) = delete;

  // Calls `work` when it is woken, a few times a second, and again at once if it returns true.
  void start(const char* name, std::function<bool()> work);
  void stop();

  // These may be called from any thread.
  void wake();
  // Wakes the thread, and waits for at most `time`, or until a write-back has ended.
  void await_write_back(std::chrono::microseconds time);
  void note_write_back();

 private:
  // False: the thread must stop.
  bool rest(bool has_work);

  std::mutex mutex_;
  std::condition_variable woken_;
  std::condition_variable written_back_;
  bool wanted_ = false;
  bool stopping_ = false;
  uint64_t write_backs_ = 0;
  std::thread thread_;
};

}  // namespace kvorum::storage
