#include "base/working_thread.h"

#include <pthread.h>

namespace kvorum {

void WorkingThread::begin() {
  clockid_t clock = 0;
  if (pthread_getcpuclockid(pthread_self(), &clock) != 0) return;
  clock_.store(clock, std::memory_order_relaxed);
  working_.store(true, std::memory_order_release);
}

std::optional<Monotonic> WorkingThread::processor_time() const {
  if (!working_.load(std::memory_order_acquire)) return std::nullopt;
  timespec used{};
  if (clock_gettime(clock_.load(std::memory_order_relaxed), &used) != 0) return std::nullopt;
  return std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
}

}  // namespace kvorum
