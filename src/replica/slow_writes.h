// Describes the slow commands of a log entry, for SLOWLOG.
#pragma once

#include <vector>

#include "base/clock.h"
#include "command/command_times.h"
#include "command/table.h"
#include "raft/types.h"
#include "replica/stage_messages.h"

namespace kvorum::replica {

// Returns the commands whose `times` reach the threshold, or the last ones if there are very many.
// Commands in a transaction count separately.
std::vector<SlowWrite> slow_writes(const raft::Entry& entry, const command::CommandTable& table,
                                   UnixMillis at, const command::CommandTimes& times,
                                   Monotonic threshold);

}  // namespace kvorum::replica
