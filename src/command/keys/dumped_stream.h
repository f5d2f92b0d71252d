// A whole stream with its consumer groups, as DUMP and the export read it and RESTORE stores it.
#pragma once

#include <string>
#include <string_view>

#include "command/keys/dumped_types.h"
#include "rdb/file_writer.h"
#include "rdb/value.h"
#include "state/keyspace.h"

namespace kvorum::command {

rdb::Stream read_stream(Keyspace& keys, std::string_view stored, DumpAllowance& allowance);
// Writes the value a few entries at a time.
void export_stream(Keyspace& keys, std::string_view stored, rdb::FileWriter& file);

// Puts the rows of a new stream, and returns what the key's row must hold. Tells of no changes.
std::string new_stream(Keyspace& keys, const rdb::Stream& stream);

}  // namespace kvorum::command
