// Applies the commands that Redis sends to a replica, or writes to its append-only file.
#pragma once

#include "cli/import/redis/writer.h"

namespace kvorum::import::redis {

// Postpones its deadlines, maps its databases, and follows SELECT in the writer's position. Returns
// whether it changes data.
Result<bool> apply_command(Request command, Writer& writer);

}  // namespace kvorum::import::redis
