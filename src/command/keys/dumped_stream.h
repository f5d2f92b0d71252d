// A whole stream with its consumer groups, as DUMP and the export read it and RESTORE stores it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "command/keys/dumped_types.h"
#include "rdb/file_writer.h"
#include "rdb/value.h"
#include "state/collection/stream.h"
#include "state/keyspace.h"

namespace kvorum::command {

std::optional<rdb::Value> load_stream(Keyspace& keys, std::string_view stored,
                                      DumpAllowance& allowance);
// Writes the value a few entries at a time.
void export_stream(Keyspace& keys, std::string_view stored, rdb::FileWriter& file);

// These fill a new stream, in this order. They tell of no changes.
void put_entries(StreamWriter& writer, const rdb::Stream& stream);
void put_ids_and_groups(StreamWriter& writer, const rdb::Stream& stream, FeatureLevel level);

}  // namespace kvorum::command
