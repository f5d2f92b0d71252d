// Hashes that members compare to find out whether they hold the same state. Each covers a slice, so
// that no view is held open for long.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/store/store.h"

namespace kvorum::replica {

struct HashedSlice {
  uint64_t hash = 0;
  uint64_t bytes = 0;
  std::string next;  // where the next slice begins; empty: this was the last
};

// Hashes the applied state and a slice of the data: keys with their headers and values, then the
// rows of elements, then those of the history, in order. The slice starts at `from` (the `next` of
// the slice before; empty: at the beginning). It ends before it exceeds `bytes_max`, but holds at
// least one row.
//   from = "k" key | "e" element-key | "h" revision:u64be change:u32be
HashedSlice hash_slice(storage::View& view, std::string_view from, uint64_t bytes_max);

}  // namespace kvorum::replica
