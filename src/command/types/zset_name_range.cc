#include "command/types/zset_name_range.h"

#include <string>

#include "rdb/types.h"
#include "state/collection/sort_key.h"

namespace kvorum::command {
namespace {

// After every sort key.
constexpr std::string_view kEndOfOrder = "\xff\xff";

bool is_lex_limit(std::string_view text) {
  if (text.starts_with('-') || text.starts_with('+')) return text.size() == 1 || text[1] == '\0';
  return text.starts_with('[') || text.starts_with('(');
}

// The place of a limit among members with the same score.
std::string lex_place(std::string_view limit, double score, bool is_max) {
  if (limit.starts_with('-')) return {};
  if (limit.starts_with('+')) return std::string(kEndOfOrder);
  std::string place = sort_key(score, limit.substr(1));
  // An element with this member belongs to the range if it is after `min` or before `max`.
  if (limit.starts_with('(') != is_max) place.push_back('\0');
  return place;
}

bool precedes_limit(std::string_view member, std::string_view limit, bool is_max) {
  if (limit.starts_with('-') || limit.starts_with('+')) return limit.starts_with('+');
  return limit.starts_with('(') != is_max ? member <= limit.substr(1) : member < limit.substr(1);
}

bool is_below(std::string_view member, const NameRange& names) {
  return precedes_limit(member, names.min, false);
}

bool is_above(std::string_view member, const NameRange& names) {
  return !precedes_limit(member, names.max, true);
}

// The place of a limit among members that ascend, by a binary search over their ranks.
std::string searched_place(SortedSet& set, std::string_view limit, bool is_max) {
  if (limit.starts_with('-') || limit.starts_with('+')) return lex_place(limit, 0, is_max);
  std::string place(kEndOfOrder);
  for (uint64_t low = 0, high = set.count(); low < high;) {
    const uint64_t middle = low + (high - low) / 2;
    set.for_each({.offset = middle, .limit = 1}, [&](std::string_view member, double score) {
      if (precedes_limit(member, limit, is_max)) return false;
      place = sort_key(score, member);
      high = middle;
      return false;
    });
    if (high != middle) low = middle + 1;
  }
  return place;
}

// What Redis finds in a compact set, whatever the order of names: from the first member that has
// reached the near limit until one passes the far limit. It finds nothing if the members at the two
// ends suggest so.
SortedRange walked_range(SortedSet& set, const NameRange& names, bool reverse) {
  const auto is_early = reverse ? is_above : is_below;
  const auto is_late = reverse ? is_below : is_above;
  std::string first;
  std::string last;
  bool passed = false;
  bool ends_early = false;
  set.for_each({.reverse = reverse}, [&](std::string_view member, double score) {
    ends_early = is_early(member, names);
    passed |= is_late(member, names);
    if (passed || (first.empty() && ends_early)) return true;
    last = sort_key(score, member);
    if (first.empty()) first = last;
    return true;
  });
  if (first.empty() || ends_early) return {.end = std::string()};
  if (reverse) first.swap(last);
  return {.begin = first, .end = last + '\0', .reverse = reverse};
}

// The score of all members. nullopt: they differ.
std::optional<double> common_score(SortedSet& set) {
  const double score = set.first_score();
  if (set.feature_level().has_redis_layouts() && score != set.last_score()) return std::nullopt;
  return score;
}

}  // namespace

bool NameRange::is_valid() const {
  return is_lex_limit(min) && is_lex_limit(max);
}

SortedRange NameRange::in(SortedSet& set, bool reverse) const {
  if (const std::optional<double> score = common_score(set)) {
    return {lex_place(min, *score, false), lex_place(max, *score, true), reverse};
  }
  if (set.count() <= rdb::kListpackElementsMax) return walked_range(set, *this, reverse);
  return {searched_place(set, min, false), searched_place(set, max, true), reverse};
}

SortedRange NameRange::to_remove_from(SortedSet& set) const {
  SortedRange range = in(set, false);
  if (!set.feature_level().has_redis_layouts() || set.count() <= rdb::kListpackElementsMax ||
      common_score(set))
    return range;
  std::optional<std::string> outside;
  set.for_each(range, [&](std::string_view member, double score) {
    if (is_below(member, *this) || is_above(member, *this)) outside = sort_key(score, member);
    return !outside;
  });
  if (outside) range.end = outside;
  return range;
}

}  // namespace kvorum::command
