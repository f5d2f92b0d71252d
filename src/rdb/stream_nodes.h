// The entries of a stream, packed in nodes. Most entries have the same field names as the first one
// of their node, and do not repeat them.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "rdb/reader.h"
#include "rdb/value.h"

namespace kvorum::rdb {

// Both numbers are big-endian, so that the bytes sort like the ids.
void append_id(StreamId id, std::string& out);
StreamId read_raw_id(Reader& reader);

//   node   = id:string listpack          an id before all entries; see append_id()
//   packed = count deleted names:count name* 0 entry*
//   entry  = flags ms seq value* size                          flags 2: the names of the node
//          | flags ms seq fields:count (name value)* size
//
// `ms` and `seq` are added to those of the node's id. Flag 1 marks a deleted entry.

// Reads the number of nodes, and all nodes.
struct StreamNodes {
  uint64_t count = 0;  // of all entries, including those that were passed on as parts
  StreamId first;
  std::vector<StreamEntry> entries;  // not empty if there is any
};
StreamNodes read_stream_nodes(Reader& reader);
// Writes only the nodes, and returns their number.
uint64_t write_stream_nodes(std::span<const StreamEntry> entries, std::string& out);

}  // namespace kvorum::rdb
