// Hands the changes of a frozen version to the backing: table by table, in the order of keys, and
// in small steps. A row that changed many times is written once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "storage/working_set/backing.h"
#include "storage/working_set/versions.h"

namespace kvorum::storage {

// Writes the changes that were born after the version `written`, and the frozen erasures. It lists
// up to `listed_max` changes ahead, and calls `release` once it needs nothing but those. So memory
// that is evicted meanwhile can be freed. `stored` reads the same backing.
void write_changes(const Version& frozen, uint64_t written, size_t listed_max,
                   const std::function<void()>& release, BackingReader& stored,
                   BackingWriter& backing);

}  // namespace kvorum::storage
