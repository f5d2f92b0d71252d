// Writes a stream and its groups to an RDB file, a few entries at a time. The grammar is kStream2
// in command/rdb/stream.cc. Any thread.
#pragma once

#include <string_view>

#include "server/rdb/spool.h"
#include "state/keyspace.h"

namespace kvorum::server {

// `stored` is the value of the key's row.
void write_rdb_stream(command::Keyspace& keys, std::string_view stored, Spool& spool);

}  // namespace kvorum::server
