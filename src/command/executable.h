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

// How much memory a read may use to prepare its reply. If it needs more, it leaves the reply out.
size_t working_bytes_max(const Keyspace& keys, const resp::ReplyWriter& reply);

// Whether a write outside of transactions makes its client wait if there is nothing for it.
inline bool is_blocking(const CommandSpec& spec, Args args) {
  const auto* write = std::get_if<Write>(&spec.handler);
  if (write == nullptr || write->blocking == nullptr) return false;
  return write->blocking->waits == nullptr || write->blocking->waits(args);
}
// The reply of a command that waits, if there is nothing for it.
inline bool is_null_reply(std::string_view reply) {
  return reply == "*-1\r\n" || reply == "$-1\r\n" || reply == "_\r\n";
}

bool is_executable(const CommandTable& table, std::string_view data);

// The handler of a read, or of a script that is tried on a view.
Read read_of(const CommandSpec& spec);

}  // namespace kvorum::command
