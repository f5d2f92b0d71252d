// What a write will cost besides its arguments, judged by this node's data. A loop keeps only a few
// MiB of that in flight (WriteBatcher::has_room_for), and runs nothing for a client that does not
// read (InputPacing). This back-pressure limits the memory for replies, so none has to be dropped.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "command/spec.h"
#include "server/reads/local_reader.h"

namespace kvorum::server {

inline constexpr std::string_view kReturnsTooMuch =
    "ERR the reply would take more than half of server.max_pending_bytes; nothing was written: "
    "ask for less at once";

struct WriteLoad {
  uint64_t handled = 0;   // command::Write::handles
  uint64_t returned = 0;  // command::Write::returns
  uint64_t bytes() const { return std::max(handled, returned); }
};

// Both look nothing up if the write has no such costs.
WriteLoad write_load(const command::CommandSpec& spec, command::Args args, command::Keyspace& keys);
WriteLoad write_load(const command::CommandSpec& spec, command::Args args, LocalReader& reader,
                     Monotonic now);

}  // namespace kvorum::server
