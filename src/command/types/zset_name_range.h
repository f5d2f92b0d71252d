// NameRange: the limits of ZRANGEBYLEX and its relatives. They are meant for equal scores. With
// different scores, the result is still right if names and scores have the same order.
#pragma once

#include <string_view>

#include "state/collection/sorted_set.h"

namespace kvorum::command {

// Each limit is `-`, `+`, `[member` or `(member`.
struct NameRange {
  std::string_view min;
  std::string_view max;

  bool is_valid() const;
  SortedRange in(SortedSet& set, bool reverse) const;
  // Also checks the members of a large set, whose names may have any order.
  SortedRange to_remove_from(SortedSet& set) const;
};

}  // namespace kvorum::command
