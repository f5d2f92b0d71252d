// Prints logs and stores for people, on standard output. Main thread only.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/store/store.h"

namespace kvorum::maintenance {

// Printable, and cut if it is long.
std::string shortened(std::string_view bytes);

// The records in the order in which they were written, including entries that were overwritten
// later. Each segment is printed up to its first damage. If `first` is not 0, only entries from
// this index on are printed.
void print_log(const std::string& folder, uint64_t first);

// One line for each key, including those that are due and those of etcd's API.
void print_keys(storage::View& view);
// Without the keys of flushed databases, which the store holds until they are removed in steps.
uint64_t count_keys(storage::View& view);

}  // namespace kvorum::maintenance
