// About how many bytes a key takes in the store. Caches count with these figures, so a change needs
// a new feature level.
#pragma once

#include <cstdint>

#include "state/keyspace.h"
#include "storage/store/store.h"

namespace kvorum::command {

// The key's own row, and its entries in the orders of creation and of deadlines.
uint64_t bytes_of_key_rows(size_t key_bytes, const storage::Record& record);

// The bytes of a value's element rows, estimated from at most `samples` of them. 0 for a value that
// has none. `record` is what the keyspace returned; its value is no longer valid afterwards.
uint64_t estimate_element_rows(Keyspace& keys, const storage::Record& record, uint64_t samples);

}  // namespace kvorum::command
