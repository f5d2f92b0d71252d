// The limits that this node's options set for commands, at a feature level of the cluster.
#pragma once

#include <cstdint>

#include "command/table.h"
#include "config/config.h"
#include "config/write_limits.h"
#include "state/work_limits.h"

namespace kvorum::server {

inline command::ArgumentLimits argument_limits(const Config& config, uint32_t level) {
  return {config.storage.max_key_bytes, write_limits_of(config, level).value_bytes, level};
}

inline command::WorkLimits work_limits_of(const Config& config, uint32_t level) {
  const WriteLimits limits = write_limits_of(config, level);
  return {.bulk_rows_max = limits.bulk_rows,
          .script_steps_max = limits.script_steps,
          .script_bytes_max = limits.script_bytes,
          .key_bytes_max = config.storage.max_key_bytes};
}

}  // namespace kvorum::server
