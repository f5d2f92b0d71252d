// What a command of Redis means for a target that receives only some databases, under other
// numbers. No I/O.
#pragma once

#include <string>
#include <utility>

#include "cli/import/database_map.h"
#include "cli/import/requests.h"

namespace kvorum::import::redis {

struct MappedCommand {
  // Each with the source's database in which it runs. Their arguments name the target's databases.
  std::vector<std::pair<uint64_t, Request>> writes{};
  // Not empty: why the writes do not have the command's whole effect on the mapped databases.
  std::string gap{};
};

// `db` is selected in the source. The command's name is in upper case, and is not FUNCTION.
MappedCommand map_command(const DatabaseMap& map, uint64_t db, Request command);

}  // namespace kvorum::import::redis
