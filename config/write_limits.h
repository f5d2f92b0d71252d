// The limits for a client's writes at a feature level. Below kAnySize, members of older versions
// must be able to take and execute every entry. So their defaults apply to the options that the
// operator has not set, and no limit is outside the range that they allow.
#pragma once

#include <cstdint>

#include "base/feature_level.h"
#include "config/config.h"

namespace kvorum {

// The range of storage.max_bulk_rows begins here, apart from 0.
inline constexpr uint64_t kBulkRowsMin = 1 << 14;

struct WriteLimits {
  uint64_t command_bytes = 0;  // server.max_command_bytes
  uint64_t value_bytes = 0;    // storage.max_value_bytes
  uint64_t bulk_rows = 0;      // storage.max_bulk_rows
  uint64_t script_steps = 0;   // scripts.max_steps
  uint64_t script_bytes = 0;   // scripts.max_memory_bytes
};

WriteLimits write_limits_of(const Config& config, FeatureLevel feature_level);

}  // namespace kvorum
