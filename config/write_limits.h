// Limits for a client's writes that do not simply equal an option.
#pragma once

#include <cstdint>

#include "config/config.h"

namespace kvorum {

// The range of storage.max_bulk_rows begins here, apart from 0.
inline constexpr uint64_t kBulkRowsMin = 1 << 14;

// scripts.max_memory_bytes, whose default is lower on a machine with little memory.
uint64_t script_bytes_max_of(const Config& config);

}  // namespace kvorum
