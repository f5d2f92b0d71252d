// A whole stream with its consumer groups, as DUMP reads it and RESTORE stores it.
#pragma once

#include <string>
#include <string_view>

#include "command/keys/dumped_types.h"
#include "rdb/value.h"
#include "state/keyspace.h"

namespace kvorum::command {

rdb::Stream read_stream(Keyspace& keys, std::string_view stored, DumpAllowance& allowance);

// Puts the rows of a new stream, and returns what the key's row must hold. Tells of no changes.
std::string new_stream(Keyspace& keys, const rdb::Stream& stream);

}  // namespace kvorum::command
