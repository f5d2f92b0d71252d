// The arguments of the commands for ranges of sorted sets: ZRANGE and its relatives.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "command/families.h"
#include "command/types/zset_name_range.h"
#include "state/collection/sorted_set.h"

namespace kvorum::command {

enum class RangeBy : uint8_t { kRank, kScore, kLex };

// Where a range begins and ends, checked but not yet applied to a sorted set.
class RangeLimits {
 public:
  // nullopt: an error reply was written.
  static std::optional<RangeLimits> parse(RangeBy by, std::string_view first, std::string_view last,
                                          ReplyWriter& reply);

  // The range of this sorted set. Ranks count from the end if it is reversed.
  SortedRange in(SortedSet& set, bool reverse = false) const;
  SortedRange to_remove_from(SortedSet& set) const;

 private:
  RangeBy by_ = RangeBy::kRank;
  int64_t start_ = 0;  // of ranks
  int64_t stop_ = 0;
  SortedRange scores_;
  NameRange names_;
};

// What is fixed by the name of a command.
struct RangeDialect {
  std::optional<RangeBy> by = {};
  std::optional<bool> reverse = {};
  size_t key_at = 1;
  bool with_scores = true;  // whether WITHSCORES is an option
};

struct RangeCall {
  RangeLimits limits;
  bool reverse = false;
  bool with_scores = false;
  int64_t offset = 0;
  int64_t limit = -1;  // negative: none

  SortedRange in(SortedSet& set) const;
};

// nullopt: an error reply was written.
std::optional<RangeCall> parse_range(Args args, const RangeDialect& dialect, ReplyWriter& reply);

}  // namespace kvorum::command
