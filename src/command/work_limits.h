// WorkLimits: how much one write may do, while all other writes wait for it. All nodes must stop it
// at the same point, so a batch contains the limits of the node that received its writes.
#pragma once

#include <cstdint>

namespace kvorum::command {

// The initial values apply to batches without limits, so they must never change.
struct WorkLimits {
  uint64_t bulk_rows_max = 1 << 17;  // see BulkChange

  bool operator==(const WorkLimits&) const = default;
};

}  // namespace kvorum::command
