// Ranks: finds the n-th element in an ordered table of a body, and how many elements are before a
// row, without reading most of the rows. For this, consecutive rows form groups, whose numbers of
// elements are stored. Groups grow with the square root of the collection, so that looking through
// all groups takes as long as looking through the rows of one. Groups can form groups themselves:
// then those of rows stay small. If each row is one element and all are in memory, the store counts
// them faster than that.
//
//   body = groups-table first-key -> elements:varint     the first group begins at the empty key
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "state/collection/body.h"

namespace kvorum::command {

class Ranks {
 public:
  // A group is divided when it has more rows than the square root suggests, and more than
  // SizeLimits::walked_rows_max. If groups form groups, those of rows have a fixed limit:
  // counted_rows_max if the store can count them, and walked_rows_max otherwise.
  struct Table {
    char rows;    // the table of rows, in order
    char groups;  // the table for the groups
    // How many elements a row has. nullptr: one, so the store can count them.
    uint64_t (*elements_of)(std::string_view row_value);
    uint64_t elements_usual;  // how many most rows have
    char upper_groups = 0;    // the table for groups of groups, if any
  };
  Ranks(Body& body, const Table& table) : body_(body), table_(table) {}

  // A row was added, changed or removed, and has `difference` elements more than before.
  struct Change {
    std::string key;
    int64_t difference = 0;
  };
  // Call one of these after changing rows. `total` is how many elements the table has now. All
  // changes of a command should come together, so that each group is written only once.
  void changed(std::span<Change> changes, uint64_t total);
  void changed(std::string_view key, int64_t difference, uint64_t total) {
    Change change{std::string(key), difference};
    changed({&change, 1}, total);
  }

  // Replaces changes by one for each group. changed() does the same with the result as with them.
  void summarize(std::vector<Change>& changes);
  // Like changed(), after the first or the last so many elements were removed.
  void removed_outermost(bool first, uint64_t elements, uint64_t total);

  // The number of elements in the rows before `key`.
  uint64_t before(std::string_view key);
  // The same from `start` on, which is before `end`.
  uint64_t between(std::string_view start, std::string_view end);

  struct Position {
    std::string key;      // of the row
    uint64_t offset = 0;  // of the element among those of the row
  };
  // nullopt: there are not so many elements.
  std::optional<Position> at(uint64_t index);

 private:
  struct Group {
    std::string first_key;
    uint64_t elements = 0;
  };
  uint64_t before_by_groups(std::string_view key);
  std::optional<Position> at_by_groups(uint64_t index);
  // The group that contains `key`.
  Group group_of(std::string_view key);
  // The same, but with the number of elements before the group.
  Group elements_before_group(std::string_view key);
  // Divides a group that has more than `max` elements.
  std::vector<Group> parts_of(const Group& group, uint64_t max);
  // The ranks of the groups.
  Ranks upper() const;
  void put(const Group& group);
  uint64_t rows_max() const;
  uint64_t elements_max(uint64_t total) const;

  Body& body_;
  const Table table_;
};

}  // namespace kvorum::command
