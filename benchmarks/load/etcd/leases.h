// Keeps many leases alive as etcd's Go client does: each client renews its leases on one stream
// after a third of their TTL, and opens a failed stream again after half a second.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>

#include "benchmarks/load/etcd/run.h"

namespace kvorum::benchmarks {

// Grants a lease for each key, and attaches the key. Then announces `begin`, and after
// `options.seconds` `end`. The result says how many of the keys are gone.
nlohmann::json measure_leases(const RunOptions& options, int64_t ttl_s);

}  // namespace kvorum::benchmarks
