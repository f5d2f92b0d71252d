// One measurement of a workload. Each client has a connection and one request under way. Watchers
// and compactions have connections of their own. A failed call is counted, but a wrong reply, a
// missed event or a long silence ends the program.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>

#include "benchmarks/load/etcd/connections.h"
#include "benchmarks/load/etcd/workloads.h"

namespace kvorum::benchmarks {

struct RunOptions {
  ConnectionOptions connections;
  WorkloadOptions workload;
  double seconds = 1;
  double warm_up_seconds = 0;
  uint64_t requests = 0;  // ends the run before `seconds`; 0: no limit
  double rate = 0;        // requests a second; 0: each client sends as soon as it has its reply
  // Of the prefix, with prev_kv. They expect that all keys exist, and that nobody else writes.
  size_t watchers = 0;
  // Like Kubernetes, each compaction goes up to the revision at the previous one. 0: none.
  double compaction_interval_s = 0;
};

// Announces `begin` and `end` around what counts.
nlohmann::json measure_workload(const RunOptions& options);

}  // namespace kvorum::benchmarks
