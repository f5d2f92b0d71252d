// Writes the keys of all databases to an RDB file. Unlike DUMP, it passes collections on element by
// element, so their size does not matter. Any thread.
#pragma once

#include "rdb/file_writer.h"
#include "state/keyspace.h"

namespace kvorum::command {

// Ends early if the file fails.
void export_keys(Keyspace& keys, rdb::FileWriter& file);

}  // namespace kvorum::command
