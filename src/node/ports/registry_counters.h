// RegistryCounters: the state of the registry and the work of the health checks, for the metrics.
// The registry's thread writes them, and any thread reads them.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "checks/counters.h"

namespace kvorum::client {
class Registry;
}

namespace kvorum::server {

struct RegistryCounters {
  // Null if this node does not hold the registry. The time grows with the number of services and of
  // failing instances.
  void sample(const client::Registry* registry);

  std::atomic<bool> loaded{false};
  std::array<std::atomic<uint64_t>, 3> instances{};  // by client::Health
  std::atomic<uint64_t> failed_nodes{0};             // their serfHealth is critical
  checks::Counters probes;
};

}  // namespace kvorum::server
