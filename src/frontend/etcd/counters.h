// Counters: what the etcd port tells the metrics. Its thread writes them, and any thread reads.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string_view>

#include "base/duration_histogram.h"
#include "grpc/status.h"

namespace kvorum::etcd {

// The calls that are served, by the last part of their paths. The last one stands for all others.
inline constexpr std::string_view kMethodNames[] = {
    "Range",       "Txn",         "Put",          "DeleteRange",    "RangeStream",
    "Compact",     "Watch",       "LeaseGrant",   "LeaseKeepAlive", "LeaseTimeToLive",
    "LeaseRevoke", "LeaseLeases", "MemberList",   "Status",         "Alarm",
    "Defragment",  "MoveLeader",  "Authenticate", "AuthStatus",     "other"};

struct Counters {
  // Every status with which a call fails passes here.
  grpc::Status counted(grpc::Status status) {
    if (!status.ok()) {
      failed_calls[static_cast<size_t>(status.code)].fetch_add(1, std::memory_order_relaxed);
    }
    return status;
  }

  std::array<std::atomic<uint64_t>, std::size(kMethodNames)> calls{};
  // By their codes.
  std::array<std::atomic<uint64_t>, static_cast<size_t>(grpc::Code::kUnauthenticated) + 1>
      failed_calls{};
  // From the request until the response begins.
  DurationHistogram reads;
  DurationHistogram writes;
  std::atomic<uint64_t> event_messages{0};
  std::atomic<uint64_t> watches{0};
  std::atomic<uint64_t> parked_watches{0};
  // Of the database, sampled every few seconds.
  std::atomic<bool> is_importing{false};
  std::atomic<uint64_t> revision{0};
  std::atomic<uint64_t> compacted_revision{0};
  std::atomic<uint64_t> keys{0};
  std::atomic<uint64_t> leases{0};
  std::atomic<uint64_t> bytes{0};
};

}  // namespace kvorum::etcd
