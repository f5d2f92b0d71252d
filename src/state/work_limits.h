// WorkLimits: how much one write may do, while all other writes wait for it. All nodes must stop it
// at the same point, so a batch contains the limits of the node that received its writes.
#pragma once

#include <algorithm>
#include <cstdint>

namespace kvorum::command {

// The initial values apply to batches without limits, so they must never change.
struct WorkLimits {
  uint64_t bulk_rows_max = 1 << 17;  // see BulkChange
  uint64_t script_steps_max = 20'000'000;
  uint64_t script_bytes_max = 64 << 20;
  uint64_t key_bytes_max = 64 << 10;  // of the keys that a script writes

  bool operator==(const WorkLimits&) const = default;
};

inline constexpr uint64_t kValueBytesMaxDefault = 8 << 20;

// The maximum weight of a transaction, in values of the maximum size. Transactions are never split.
inline constexpr uint64_t kTransactionValuesMax = 4;

// Limits on the reads of a transaction that also writes, since all other writes wait for it: the
// bytes of strings in its replies, and the steps of Keyspace::spend (about 20 ms).
constexpr uint64_t transaction_reply_bytes_max(uint64_t value_bytes_max) {
  return kTransactionValuesMax * std::max(value_bytes_max, kValueBytesMaxDefault);
}
inline constexpr uint64_t kTransactionStepsMax = 4 << 20;

}  // namespace kvorum::command
