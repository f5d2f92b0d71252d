// Counters: what the Consul port tells the metrics. Its thread writes them, and any thread reads.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

namespace kvorum::consul {

struct Counters {
  std::array<std::atomic<uint64_t>, 6> replies{};  // by the first digit of the status
  // Gauges, which the port samples several times a second.
  std::atomic<uint64_t> blocking_queries{0};
  std::atomic<uint64_t> sessions{0};
};

}  // namespace kvorum::consul
