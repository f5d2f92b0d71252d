#include "state/collection/ranks.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"

namespace kvorum::command {
namespace {

// A group with fewer rows is not divided.
constexpr uint64_t kGroupRowsMin = 256;

uint64_t read_elements(std::string_view value) {
  ByteReader reader(value);
  const uint64_t elements = reader.varint();
  CHECK(reader.done(), "a group without its size");
  return elements;
}

}  // namespace

Ranks::Ranks(Body& body, const Table& table) : body_(body), table_(table) {
  if (table.upper_groups == 0) return;
  const uint64_t usual = kGroupRowsMin / 2 * table.elements_usual;
  upper_ =
      std::make_unique<Ranks>(body, Table{table.groups, table.upper_groups, read_elements, usual});
}

// The square root of a number below 2^53 is the same on every processor.
uint64_t Ranks::elements_max(uint64_t total) const {
  const uint64_t min = kGroupRowsMin * table_.elements_usual;
  if (upper_) return min;
  const double all = static_cast<double>(total) * static_cast<double>(table_.elements_usual);
  return std::max(min, 2 * static_cast<uint64_t>(std::sqrt(all)));
}

Ranks::Group Ranks::group_of(std::string_view key) {
  Group group;
  std::string end(key);
  end.push_back('\0');  // includes a group that begins at `key`
  body_.for_each_back(table_.groups, end, [&](std::string_view first, std::string_view value) {
    group = Group{std::string(first), read_elements(value)};
    return false;
  });
  return group;
}

std::optional<std::string> Ranks::end_of(const Group& group) {
  std::optional<std::string> end;
  const std::string after = group.first_key + '\0';
  body_.for_each(table_.groups, after, [&end](std::string_view first, std::string_view) {
    end = first;
    return false;
  });
  return end;
}

void Ranks::put(const Group& group) {
  if (group.elements == 0 && !group.first_key.empty()) {
    return body_.erase(table_.groups, group.first_key);
  }
  std::string value;
  ByteWriter(value).varint(group.elements);
  body_.put(table_.groups, group.first_key, value);
}

void Ranks::changed(std::vector<Change> changes, uint64_t total) {
  std::ranges::sort(changes, {}, &Change::key);
  std::vector<Change> groups;
  for (size_t i = 0; i < changes.size();) {
    Group group = group_of(changes[i].key);
    const bool several = i + 1 < changes.size();
    const std::optional<std::string> end = several ? end_of(group) : std::nullopt;
    int64_t difference = 0;
    do {
      difference += changes[i++].difference;
    } while (i < changes.size() && (!end || changes[i].key < *end));
    if (difference == 0) continue;
    auto before = static_cast<int64_t>(group.elements);
    group.elements += static_cast<uint64_t>(difference);
    for (const Group& part : parts_of(group, total)) {
      put(part);
      groups.push_back({part.first_key, static_cast<int64_t>(part.elements) - before});
      before = 0;
    }
  }
  if (upper_ && !groups.empty()) upper_->changed(std::move(groups), total);
}

std::vector<Ranks::Group> Ranks::parts_of(const Group& group, uint64_t total) {
  const uint64_t max = elements_max(total);
  if (group.elements <= max) return {group};
  const uint64_t count = group.elements / (max / 2);
  std::vector<Group> parts{{group.first_key, 0}};
  uint64_t left = group.elements;
  body_.for_each(table_.rows, group.first_key, [&](std::string_view key, std::string_view value) {
    if (parts.back().elements * count >= group.elements) parts.push_back({std::string(key), 0});
    const uint64_t elements = std::min(left, table_.elements_of(value));
    parts.back().elements += elements;
    left -= elements;
    return left > 0;
  });
  return parts;
}

uint64_t Ranks::before(std::string_view key) {
  const std::string start = group_of(key).first_key;
  uint64_t elements = upper_ ? upper_->before(start) : 0;
  if (!upper_) {
    body_.for_each(table_.groups, {}, [&](std::string_view first, std::string_view value) {
      if (first >= start) return false;
      elements += read_elements(value);
      return true;
    });
  }
  body_.for_each(table_.rows, start, [&](std::string_view row, std::string_view value) {
    if (row >= key) return false;
    elements += table_.elements_of(value);
    return true;
  });
  return elements;
}

std::optional<Ranks::Position> Ranks::at(uint64_t index) {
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
  if (upper_) {
    position = upper_->at(index);
  } else {
    find(table_.groups, {}, read_elements);
  }
  if (!position) return std::nullopt;
  index = position->offset;
  find(table_.rows, std::string(position->key), table_.elements_of);
  return position;
}

}  // namespace kvorum::command
