// About how many bytes a collection takes in the store.
#pragma once

#include <cstdint>

#include "state/keyspace.h"
#include "storage/store/store.h"

namespace kvorum::command {

// The bytes of a value's element rows, estimated from at most `samples` of them. 0 for a value that
// has none. `record` is what the keyspace returned; its value is no longer valid afterwards.
uint64_t estimate_element_rows(Keyspace& keys, const storage::Record& record, uint64_t samples);

}  // namespace kvorum::command
