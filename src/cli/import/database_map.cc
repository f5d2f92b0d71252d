#include "cli/import/database_map.h"

#include "base/parse_number.h"
#include "base/split.h"
#include "cli/printing.h"
#include "state/database.h"

namespace kvorum::import {

DatabaseMap DatabaseMap::only(uint64_t db) {
  DatabaseMap map;
  map.targets_[db] = db;
  return map;
}

Result<DatabaseMap> DatabaseMap::parse(const std::vector<std::string>& values) {
  DatabaseMap map;
  for (const std::string& value : values) {
    for (std::string_view pair : split(value, ',', EmptyParts::kKeep)) {
      const auto source = parse_number<uint64_t>(take_until(pair, ':'));
      const auto target = parse_number<uint64_t>(pair);
      if (!source || !target) {
        return fail("--map takes a database of the source and one of kvorum, as in 0:3, not '{}'",
                    cli::printable(value));
      }
      if (*target >= command::kDatabasesMax) {
        return fail("--map names database {}, but kvorum has at most {}", *target,
                    command::kDatabasesMax);
      }
      if (!map.is_whole() && map.source_of(*target)) {
        return fail("--map fills database {} twice; give each source its own", *target);
      }
      if (!map.targets_.emplace(*source, *target).second) {
        return fail("--map names database {} of the source twice", *source);
      }
    }
  }
  return map;
}

std::optional<uint64_t> DatabaseMap::target_of(uint64_t source) const {
  if (is_whole()) return source;
  const auto found = targets_.find(source);
  return found == targets_.end() ? std::nullopt : std::optional(found->second);
}

std::optional<uint64_t> DatabaseMap::source_of(uint64_t target) const {
  if (is_whole()) return target;
  for (const auto& [from, to] : targets_) {
    if (to == target) return from;
  }
  return std::nullopt;
}

std::set<uint64_t> DatabaseMap::targets() const {
  std::set<uint64_t> all;
  for (const auto& [from, to] : targets_) all.insert(to);
  return all;
}

std::string DatabaseMap::text() const {
  std::string pairs;
  for (const auto& [from, to] : targets_) {
    pairs += fmt::format("{}{}:{}", pairs.empty() ? "" : ",", from, to);
  }
  return pairs;
}

}  // namespace kvorum::import
