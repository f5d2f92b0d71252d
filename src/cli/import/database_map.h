// DatabaseMap: which database of the target receives each database of the source. No two share
// one. No I/O; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"

namespace kvorum::import {

class DatabaseMap {
 public:
  // The whole source: every database keeps its number, and the functions belong to the import.
  DatabaseMap() = default;
  // For a source without databases, whose keys count as those of `db`.
  static DatabaseMap only(uint64_t db);
  // The values of --map.   value = source ":" target {"," source ":" target}
  static Result<DatabaseMap> parse(const std::vector<std::string>& values);

  bool is_whole() const { return targets_.empty(); }
  // Nothing if the database is left out.
  std::optional<uint64_t> target_of(uint64_t source) const;
  std::optional<uint64_t> source_of(uint64_t target) const;
  // Empty for the whole source.
  std::set<uint64_t> targets() const;
  // As parse() reads it.
  std::string text() const;

 private:
  std::map<uint64_t, uint64_t> targets_;  // by source
};

}  // namespace kvorum::import
