// AsyncSync: runs fdatasync in the background, with the kernel's asynchronous I/O. Owned by one
// thread; one sync at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <ctime>
#include <optional>

#include "base/clock.h"

namespace kvorum::storage {

class AsyncSync {
 public:
  AsyncSync();
  ~AsyncSync();
  AsyncSync(const AsyncSync&) = delete;
  AsyncSync& operator=(const AsyncSync&) = delete;

  // Starts to make the file's written data durable. Returns false if the system does not support
  // this; then call fdatasync instead.
  bool begin(int descriptor);
  // Waits for at most `patience`. Returns whether finish() would now return immediately.
  bool ends_within(std::chrono::milliseconds patience);
  // Waits for the sync to finish. Returns 0, or its errno.
  int finish();

 private:
  void let_worker_start();
  bool wait(timespec* patience);

  uint64_t context_ = 0;        // an aio_context_t; 0: not supported by this system
  std::optional<int> outcome_;  // the sync's result, until finish() returns it
  Monotonic yields_from_{0};
};

}  // namespace kvorum::storage
