// Ranks: finds the n-th element in an ordered table of a body, and how many elements are before a
// row, without reading most of the rows. For this, consecutive rows form groups, whose numbers of
// elements are stored. Groups grow with the square root of the collection, so that looking through
// all groups takes as long as looking through the rows of one. Groups can form groups themselves:
// then those of rows stay small.
//
//   body = groups-table first-key -> elements:varint     the first group begins at the empty key
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "state/collection/body.h"

namespace kvorum::command {

class Ranks {
 public:
  struct Table {
    char rows;                                            // the table of rows, in order
    char groups;                                          // the table for the groups
    uint64_t (*elements_of)(std::string_view row_value);  // how many elements a row has
    uint64_t elements_usual;                              // how many most rows have
    char upper_groups = 0;                                // the table for groups of groups, if any
  };
  Ranks(Body& body, const Table& table);

  // A row was added, changed or removed, and has `difference` elements more than before.
  struct Change {
    std::string key;
    int64_t difference = 0;
  };
  // Call one of these after changing rows. `total` is how many elements the table has now. All
  // changes of a command should come together, so that each group is written only once.
  void changed(std::vector<Change> changes, uint64_t total);
  void changed(std::string_view key, int64_t difference, uint64_t total) {
    changed({{std::string(key), difference}}, total);
  }

  // The number of elements in the rows before `key`.
  uint64_t before(std::string_view key);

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
  // The group that contains `key`.
  Group group_of(std::string_view key);
  // Where the group after this one begins.
  std::optional<std::string> end_of(const Group& group);
  // Divides a group that has become too large.
  std::vector<Group> parts_of(const Group& group, uint64_t total);
  void put(const Group& group);
  uint64_t elements_max(uint64_t total) const;

  Body& body_;
  const Table table_;
  std::unique_ptr<Ranks> upper_;  // the ranks of the groups
};

}  // namespace kvorum::command
