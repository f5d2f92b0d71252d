// Whether the state machine can execute the data of a log entry. Data from another node is checked
// before it is logged, because an entry that cannot be executed would terminate this node at every
// start. Any thread.
#pragma once

#include <string_view>

#include "command/spec.h"
#include "command/table.h"

namespace kvorum::command {

// The row of a command that may be in the log; nullptr if this version has none.
const CommandSpec* find_loggable(const CommandTable& table, Args args);

inline constexpr std::string_view kViewLost =
    "TRYAGAIN the storage engine ran short of cache while this was read; try again, and raise "
    "storage.cache_bytes if that happens often";

// Runs a command that only reads, in the database that its first word names (database.h). Unless
// `reply` is incomplete(), it gets exactly one whole reply: kViewLost if the view was lost.
void run_read(const Read& read, Keyspace& keys, Args args, resp::ReplyWriter& reply);

bool is_executable(const CommandTable& table, std::string_view data);

// The handler of a read, or of a script that is tried on a view.
Read read_of(const CommandSpec& spec);

}  // namespace kvorum::command
