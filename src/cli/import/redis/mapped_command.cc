#include "cli/import/redis/mapped_command.h"

#include <strings.h>

#include "base/parse_number.h"

namespace kvorum::import::redis {

namespace {

std::string gap_from(const Request& command, const std::string& db) {
  return fmt::format("{} takes data from database {}, which --map leaves out", command[0], db);
}

std::optional<uint64_t> target_named(const DatabaseMap& map, const std::string& word) {
  const std::optional<uint64_t> source = parse_number<uint64_t>(word);
  return source ? map.target_of(*source) : std::nullopt;
}

MappedCommand map_flushall(const DatabaseMap& map) {
  MappedCommand mapped;
  for (const uint64_t target : map.targets()) {
    mapped.writes.emplace_back(*map.source_of(target), Request{"FLUSHDB"});
  }
  return mapped;
}

MappedCommand map_swap(const DatabaseMap& map, const Request& command) {
  const std::optional<uint64_t> first = target_named(map, command[1]);
  const std::optional<uint64_t> second = target_named(map, command[2]);
  MappedCommand mapped;
  if (!first && !second) return mapped;
  const uint64_t db = *map.source_of(first ? *first : *second);
  if (first && second) {
    mapped.writes.emplace_back(db,
                               Request{"SWAPDB", std::to_string(*first), std::to_string(*second)});
  } else {
    mapped.writes.emplace_back(db, Request{"FLUSHDB"});
    mapped.gap = gap_from(command, command[first ? 2 : 1]);
  }
  return mapped;
}

// For MOVE and COPY, whose destination is the argument `at`. Redis logs them only if they succeed.
MappedCommand map_transfer(const DatabaseMap& map, uint64_t db, Request command, size_t at) {
  const std::optional<uint64_t> destination = target_named(map, command[at]);
  MappedCommand mapped;
  if (!map.target_of(db)) {
    if (destination) mapped.gap = gap_from(command, std::to_string(db));
  } else if (destination) {
    command[at] = std::to_string(*destination);
    mapped.writes.emplace_back(db, std::move(command));
  } else if (command[0] == "MOVE") {
    mapped.writes.emplace_back(db, Request{"DEL", command[1]});
  }
  return mapped;
}

// Leaves only the last option DB, which is the one that counts. Returns the place of its number.
std::optional<size_t> destination_of_copy(Request& copy) {
  std::optional<std::string> number;
  for (auto at = copy.begin() + 3; copy.end() - at > 1;) {
    if (strcasecmp(at->c_str(), "DB") != 0) {
      ++at;
      continue;
    }
    number = at[1];
    at = copy.erase(at, at + 2);
  }
  if (!number) return std::nullopt;
  copy.insert(copy.end(), {"DB", *number});
  return copy.size() - 1;
}

}  // namespace

MappedCommand map_command(const DatabaseMap& map, uint64_t db, Request command) {
  const std::string name = command[0];
  if (name == "FLUSHALL") return map_flushall(map);
  if (name == "SWAPDB" && command.size() == 3) return map_swap(map, command);
  if (name == "MOVE" && command.size() == 3) return map_transfer(map, db, std::move(command), 2);
  if (name == "COPY" && command.size() > 3) {
    if (const auto at = destination_of_copy(command)) {
      return map_transfer(map, db, std::move(command), *at);
    }
  }
  MappedCommand mapped;
  // Before version 7, Redis can log a script instead of its writes.
  if (name.starts_with("EVAL") || name.starts_with("FCALL")) {
    mapped.gap = name + " is not replayed with --map, because a script can reach any database";
  } else if (name != "SCRIPT" && map.target_of(db)) {
    mapped.writes.emplace_back(db, std::move(command));
  }
  return mapped;
}

}  // namespace kvorum::import::redis
