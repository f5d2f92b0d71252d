// Deliberate bugs in commands and in due work.
#pragma once

#include "base/clock.h"
#include "command/table.h"
#include "storage/store/store.h"
#include "tests/sim/cluster/mutation.h"

namespace kvorum::sim {

// Adds all commands, one of which may be mutated.
void add_commands(command::CommandTable& table, Mutation mutation);

// Does due work although no log entry tells to.
void do_due_work_alone(storage::Store& store, UnixMillis now);

}  // namespace kvorum::sim
