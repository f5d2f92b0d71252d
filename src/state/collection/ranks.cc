#include "state/collection/ranks.h"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "state/memory/unpaid_reads.h"

namespace kvorum::command {
namespace {

uint64_t read_elements(std::string_view value) {
  ByteReader reader(value);
  const uint64_t elements = reader.varint();
  CHECK(reader.done(), "a group without its size");
  return elements;
}

// Scripts pay the same for a rank, whether or not the rows are in memory.
constexpr uint64_t kLookupsPerRank = 4;

}  // namespace

// Of a group, if groups form groups.
uint64_t Ranks::rows_max() const {
  const SizeLimits limits = body_.size_limits();
  return table_.elements_of == nullptr ? limits.counted_rows_max : limits.walked_rows_max;
}

Ranks Ranks::upper() const {
  const uint64_t usual = rows_max() / 2 * table_.elements_usual;
  return {body_, {table_.groups, table_.upper_groups, read_elements, usual}};
}

// The square root of a number below 2^53 is the same on every processor.
uint64_t Ranks::elements_max(uint64_t total) const {
  if (table_.upper_groups != 0) return rows_max() * table_.elements_usual;
  const double all = static_cast<double>(total) * static_cast<double>(table_.elements_usual);
  return std::max(body_.size_limits().walked_rows_max * table_.elements_usual,
                  2 * static_cast<uint64_t>(std::sqrt(all)));
}

Ranks::Group Ranks::group_of(std::string_view key) {
  Group group;
  const Joined end(key, NumberBytes::u8(0));  // includes a group that begins at `key`
  body_.for_each_back(table_.groups, end, [&](std::string_view first, std::string_view value) {
    group = Group{std::string(first), read_elements(value)};
    return false;
  });
  return group;
}

void Ranks::put(const Group& group) {
  if (group.elements == 0 && !group.first_key.empty()) {
    return body_.erase(table_.groups, group.first_key);
  }
  body_.put(table_.groups, group.first_key, NumberBytes::varint(group.elements));
}

// Begins with the last key, because the search for its group also tells which other keys are in it.
void Ranks::changed(std::span<Change> changes, uint64_t total) {
  const auto precedes = [](const Change& a, const Change& b) { return a.key < b.key; };
  if (!std::is_sorted(changes.begin(), changes.end(), precedes)) {
    std::sort(changes.begin(), changes.end(), precedes);
  }
  const uint64_t max = elements_max(total);
  std::vector<Change> groups;
  const auto write = [&](Group& group, int64_t difference) {
    put(group);
    if (table_.upper_groups == 0) return;
    if (groups.empty()) groups.reserve(2);
    groups.push_back({std::move(group.first_key), difference});
  };
  for (size_t left = changes.size(); left > 0;) {
    Group group = group_of(changes[left - 1].key);
    int64_t difference = 0;
    do {
      difference += changes[--left].difference;
    } while (left > 0 && changes[left - 1].key >= group.first_key);
    if (difference == 0) continue;
    auto before = static_cast<int64_t>(group.elements);
    group.elements += static_cast<uint64_t>(difference);
    if (group.elements <= max) {
      write(group, difference);
      continue;
    }
    for (Group& part : parts_of(group, max)) {
      write(part, static_cast<int64_t>(part.elements) - std::exchange(before, 0));
    }
  }
  if (!groups.empty()) upper().changed(groups, total);
}

void Ranks::summarize(std::vector<Change>& changes) {
  const UnpaidReads unpaid(body_.keys());
  std::ranges::sort(changes, {}, &Change::key);
  std::vector<Change> sums;
  for (; !changes.empty(); changes.pop_back()) {
    const Change& change = changes.back();
    if (sums.empty() || change.key < sums.back().key) {
      sums.push_back({group_of(change.key).first_key, 0});
    }
    sums.back().difference += change.difference;
  }
  changes = std::move(sums);
}

void Ranks::removed_outermost(bool first, uint64_t elements, uint64_t total) {
  std::vector<Change> changes;
  const auto reduce = [&](std::string_view group, std::string_view value) {
    const uint64_t removed = std::min(elements, read_elements(value));
    changes.push_back({std::string(group), -static_cast<int64_t>(removed)});
    elements -= removed;
    return elements > 0;
  };
  first ? body_.for_each(table_.groups, {}, reduce)
        : body_.for_each_back(table_.groups, std::nullopt, reduce);
  changed(changes, total);
}

std::vector<Ranks::Group> Ranks::parts_of(const Group& group, uint64_t max) {
  const uint64_t count = group.elements / (max / 2);
  std::vector<Group> parts{{group.first_key, 0}};
  uint64_t left = group.elements;
  body_.for_each(table_.rows, group.first_key, [&](std::string_view key, std::string_view value) {
    if (parts.back().elements * count >= group.elements) parts.push_back({std::string(key), 0});
    const uint64_t elements =
        std::min(left, table_.elements_of == nullptr ? 1 : table_.elements_of(value));
    parts.back().elements += elements;
    left -= elements;
    return left > 0;
  });
  return parts;
}

Ranks::Group Ranks::elements_before_group(std::string_view key) {
  Group found = table_.upper_groups != 0 ? upper().elements_before_group(key) : Group();
  std::optional<uint64_t> own;  // the elements of the group that was met last
  body_.for_each(table_.groups, found.first_key,
                 [&](std::string_view first, std::string_view value) {
                   if (first > key) return false;
                   found.elements += own.value_or(0);
                   found.first_key = first;
                   own = read_elements(value);
                   return true;
                 });
  if (own) return found;
  // The first group of the upper one was removed, so the key is in the last group before it.
  Group group = group_of(key);
  return {std::move(group.first_key), found.elements - group.elements};
}

uint64_t Ranks::before(std::string_view key) {
  return between({}, key);
}

uint64_t Ranks::between(std::string_view start, std::string_view end) {
  std::optional<UnpaidReads> unpaid;
  if (table_.elements_of == nullptr) {
    body_.reads().lookups += kLookupsPerRank;
    unpaid.emplace(body_.keys());
    if (const auto counted = body_.count_in_memory(table_.rows, start, end)) return *counted;
  }
  const uint64_t elements = before_by_groups(end);
  return elements - (start.empty() ? 0 : std::min(elements, before_by_groups(start)));
}

std::optional<Ranks::Position> Ranks::at(uint64_t index) {
  if (table_.elements_of != nullptr) return at_by_groups(index);
  body_.reads().lookups += kLookupsPerRank;
  const UnpaidReads unpaid(body_.keys());
  std::optional<std::string> row = body_.key_after_in_memory(table_.rows, {}, index);
  return row ? Position{*std::move(row), 0} : at_by_groups(index);
}

uint64_t Ranks::before_by_groups(std::string_view key) {
  const Group group = elements_before_group(key);
  uint64_t elements = group.elements;
  if (table_.elements_of == nullptr)
    return elements + body_.count(table_.rows, group.first_key, key);
  body_.for_each(table_.rows, group.first_key, [&](std::string_view row, std::string_view value) {
    if (row >= key) return false;
    elements += table_.elements_of(value);
    return true;
  });
  return elements;
}

std::optional<Ranks::Position> Ranks::at_by_groups(uint64_t index) {
  std::optional<Position> position;
  // Finds the row that contains the element, from `start` on.
  const auto find = [&](char table, std::string_view start, auto elements_of) {
    position.reset();
    body_.for_each(table, start, [&](std::string_view row, std::string_view value) {
      const uint64_t elements = elements_of(value);
      if (index < elements) {
        position = Position{std::string(row), index};
        return false;
      }
      index -= elements;
      return true;
    });
  };
  if (table_.upper_groups != 0) {
    position = upper().at(index);
  } else {
    find(table_.groups, {}, read_elements);
  }
  if (!position) return std::nullopt;
  index = position->offset;
  const std::string first = std::move(position->key);
  if (table_.elements_of == nullptr) {
    std::optional<std::string> row = body_.key_after(table_.rows, first, index);
    return row ? std::optional(Position{*std::move(row), 0}) : std::nullopt;
  }
  find(table_.rows, first, table_.elements_of);
  return position;
}

}  // namespace kvorum::command
