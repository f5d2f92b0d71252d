// AsyncSync: makes data durable in the background, with the kernel's asynchronous I/O. Owned by one
// thread; one request at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <ctime>
#include <optional>
#include <string_view>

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
  // The same for a write to a file that was opened with O_DIRECT and O_DSYNC. `bytes` must stay
  // unchanged until finish().
  bool begin_write(int descriptor, uint64_t offset, std::string_view bytes);
  // Waits for at most `patience`. Returns whether finish() would now return immediately.
  bool ends_within(std::chrono::milliseconds patience);
  // Waits for the sync to finish. Returns the bytes that were written, or the negated errno.
  int64_t finish();

 private:
  void let_worker_start();
  bool wait(timespec* patience);

  uint64_t context_ = 0;            // an aio_context_t; 0: not supported by this system
  std::optional<int64_t> outcome_;  // the sync's result, until finish() returns it
  Monotonic yields_from_{0};
};

}  // namespace kvorum::storage
