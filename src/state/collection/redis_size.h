// A lower bound of the memory that a key takes in Redis 7 and 8 and in Valkey. Elements count as in
// Redis' compact encodings, whose limits operators often raise. Only the elements beyond the first
// 1024 also count for their places in a table. Lists count uncompressed. See size.h.
#pragma once

#include <cstdint>
#include <string_view>

#include "state/keyspace.h"
#include "storage/store/store.h"

namespace kvorum::command {

// Without the value. The key is not qualified.
uint64_t redis_key_bytes(std::string_view key, const storage::KeyHeader& header);

// Estimated from at most `samples` elements. Not for a string with chunks.
uint64_t redis_value_bytes(Keyspace& keys, const storage::Record& record, uint64_t samples);

}  // namespace kvorum::command
