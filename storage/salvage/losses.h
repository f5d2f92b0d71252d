// Losses: what is not known about the keys of a damaged store. Names are as they are stored. Values
// only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::storage {

struct KeyRange {
  std::string first;
  std::optional<std::string> end = {};  // none: all later keys

  bool contains(std::string_view key) const { return key >= first && (!end || key < *end); }
  bool has_key_with(std::string_view prefix) const {
    return first.starts_with(prefix) || contains(prefix);
  }
};

inline bool any_contains(std::span<const KeyRange> ranges, std::string_view key) {
  return std::ranges::any_of(ranges, [key](const KeyRange& each) { return each.contains(key); });
}
inline bool any_has_key_with(std::span<const KeyRange> ranges, std::string_view prefix) {
  return std::ranges::any_of(ranges,
                             [prefix](const KeyRange& each) { return each.has_key_with(prefix); });
}

struct KeyLoss {
  bool unreadable = false;  // its value is lost; an empty string with its deadline stands in for it
  bool outdated = false;  // a write that could not be executed may have made, changed or removed it
};

struct Losses {
  std::map<std::string, KeyLoss, std::less<>> keys;
  // So many more keys are lost with their names. They were in these ranges.
  uint64_t unnamed_count = 0;
  std::vector<KeyRange> unnamed;
  // Every key counts as outdated.
  bool all_outdated = false;
  // The element rows that begin with `body` belong to no key. Those in `body_holes` are unknown.
  std::string body;
  std::vector<KeyRange> body_holes;  // in ascending order

  bool empty() const { return keys.empty() && unnamed.empty() && !all_outdated; }
  // Whether it is known which keys exist.
  bool has_all_names() const {
    return unnamed.empty() && !all_outdated &&
           std::ranges::none_of(keys, [](const auto& each) { return each.second.outdated; });
  }

  bool is_guarded(std::string_view row) const {
    return !body_holes.empty() && row.starts_with(body);
  }
  bool is_in_hole(std::string_view row) const {
    return is_guarded(row) && any_contains(body_holes, row);
  }
  // Where a walk from `start` on meets a hole, if rows with the prefix may be there.
  std::optional<std::string> next_hole(std::string_view prefix, std::string_view start) const {
    if (!is_guarded(start)) return std::nullopt;
    for (const KeyRange& hole : body_holes) {
      if (hole.end && *hole.end <= start) continue;
      const std::string_view first = std::max<std::string_view>(hole.first, start);
      if (!first.starts_with(prefix) || !is_guarded(first)) break;
      return std::string(first);
    }
    return std::nullopt;
  }
  // The same for a walk back from `end`.
  std::optional<std::string> previous_hole_end(std::string_view prefix,
                                               std::string_view end) const {
    std::optional<std::string> last;
    if (!is_guarded(end)) return last;
    for (const KeyRange& hole : body_holes) {
      const std::string_view until = hole.end ? std::min<std::string_view>(*hole.end, end) : end;
      if (hole.first < end && until > prefix && is_guarded(until)) last = until;
    }
    return last;
  }
};

}  // namespace kvorum::storage
