// Counters: what a Schedule tells the metrics. Its thread writes them, and any thread may read.
#pragma once

#include <atomic>
#include <cstdint>

namespace kvorum::checks {

struct Counters {
  // Totals of the probes that have ended.
  std::atomic<uint64_t> passing{0};
  std::atomic<uint64_t> warning{0};
  std::atomic<uint64_t> critical{0};
  std::atomic<uint64_t> without_result{0};  // this process had trouble, or was stalled
  std::atomic<uint64_t> duration_us{0};     // of all four kinds

  // Gauges, which are 0 while there is no Schedule.
  std::atomic<uint64_t> scheduled{0};  // checks
  std::atomic<uint64_t> running{0};
  std::atomic<uint64_t> delay_ms{0};  // for how long the most overdue probe has been waiting
};

}  // namespace kvorum::checks
