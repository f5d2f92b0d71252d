// Goes through several sets or sorted sets at once. Large ones have their members in the same order
// (elements.h), so this usually holds only a few thousand of their elements in memory.
#pragma once

#include <cstdint>
#include <span>

#include "base/function_ref.h"
#include "state/collection/combined_sets.h"

namespace kvorum::command {

struct Occurrence {
  uint64_t set = 0;  // its number
  double score = 0;
};

// Visits each member once, with its occurrences in no particular order, until `visit` returns
// false. `visit` may change other collections. A script pays for each mention of a set.
using VisitMerged =
    FunctionRef<bool(const PlacedMember& member, std::span<const Occurrence> found)>;
void for_each_merged(CombinedSets& sets, const VisitMerged& visit);

// Whether that is faster than looking up each member of the first set in all others.
bool is_merging_faster(const CombinedSets& sets);

}  // namespace kvorum::command
