// Goes through several sets or sorted sets at once. Large ones have their members in the same order
// (elements.h), so this holds only a few thousand of their elements in memory.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "base/function_ref.h"
#include "state/collection/elements.h"

namespace kvorum::command {

struct Occurrence {
  size_t source = 0;  // the index of the collection
  std::string_view value;
};

// Visits each member once, with its occurrences in the order of `sources`, until `visit` returns
// false. `visit` may change other collections.
using VisitMerged =
    FunctionRef<bool(const PlacedMember& member, std::span<const Occurrence> found)>;
void for_each_merged(std::span<Elements* const> sources, const VisitMerged& visit);

// Whether that is faster than looking up each member of the first source in all others.
bool is_merging_faster(std::span<Elements* const> sources);

}  // namespace kvorum::command
