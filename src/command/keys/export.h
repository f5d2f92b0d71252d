// Writes the keys of all databases to an RDB file. Unlike DUMP, it passes collections on element by
// element, so their size does not matter. Any thread.
#pragma once

#include "rdb/file_writer.h"
#include "state/keyspace.h"

namespace kvorum::command {

// Both end early if the file fails. `record` is as it is stored.
void export_key(Keyspace& keys, std::string_view name, const storage::Record& record,
                rdb::FileWriter& file);
// Without the cluster's own keys.
void export_keys(Keyspace& keys, rdb::FileWriter& file);

}  // namespace kvorum::command
