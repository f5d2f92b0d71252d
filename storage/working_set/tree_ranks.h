// Counts the rows of a tree, and finds one by its number. Inner nodes remember what was counted
// below them, so both take logarithmic time, besides the nodes that have changed since. They give
// up if they meet a gap that is not known. Any thread may use them on a published version.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "storage/working_set/tree_cursor.h"

namespace kvorum::storage {

// The rows from `start` on and before `end`.
std::optional<uint64_t> count_rows(const TreeRoot& root, std::string_view start,
                                   std::string_view end);
// The row that follows `skipped` others, counted from `start` on. Null also if there is none.
const Row* row_after(const TreeRoot& root, std::string_view start, uint64_t skipped);

}  // namespace kvorum::storage
