// WorkLimits: how much one write may do, while all other writes wait for it. All nodes must stop it
// at the same point, so a batch contains the limits of the node that received its writes.
#pragma once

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

}  // namespace kvorum::command
