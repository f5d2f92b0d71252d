// The bytes that a key counts for. From feature level 12, that is a little less than it takes in
// the most frugal version of Redis, so what fits a limit there fits it here. Below that level, it
// is about what the key takes in the store. Caches count with these figures, so a change needs a
// new feature level.
#pragma once

#include <cstdint>
#include <string_view>

#include "state/keyspace.h"
#include "storage/store/store.h"

namespace kvorum::command {

// For the qualified key itself, and for a value that has no element rows. `record` stays valid.
uint64_t bytes_of_key_rows(Keyspace& keys, std::string_view key, const storage::Record& record);

// The bytes of a value's element rows, estimated from at most `samples` of them. 0 for a value that
// has none. `record` is what the keyspace returned; its value is no longer valid afterwards.
uint64_t estimate_element_rows(Keyspace& keys, const storage::Record& record, uint64_t samples);

}  // namespace kvorum::command
