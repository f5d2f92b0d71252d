// WorkingThread: tells other threads how much processor time a piece of work uses, and so whether
// it is long or hangs. One thread at a time does the work.
#pragma once

#include <atomic>
#include <ctime>
#include <optional>

#include "base/clock.h"

namespace kvorum {

class WorkingThread {
 public:
  // On the thread that does the work.
  void begin();
  void end() { working_.store(false, std::memory_order_relaxed); }

  // Any thread. All that the working thread has used since its start; nothing if none works.
  std::optional<Monotonic> processor_time() const;

 private:
  std::atomic<clockid_t> clock_{0};
  std::atomic<bool> working_{false};
};

}  // namespace kvorum
