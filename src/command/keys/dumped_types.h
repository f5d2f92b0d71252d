// How the values of each type are read for DUMP and stored for RESTORE.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "command/keys/dump.h"
#include "rdb/value.h"
#include "resp/reply_writer.h"
#include "state/keyspace.h"
#include "storage/store/store.h"

namespace kvorum::command {

// Limits what DUMP reads: about as much as a reply with all elements may hold, and what the caller
// may spend.
class DumpAllowance {
 public:
  DumpAllowance(Keyspace& keys, resp::ReplyWriter& reply);

  // Call this for each element. False: it is too much, and the reply is left out.
  [[nodiscard]] bool take(size_t bytes);

 private:
  Keyspace& keys_;
  resp::ReplyWriter& reply_;
  size_t bytes_left_;
};

// A type whose values can be dumped. To add one, add its row to the table in dumped_types.cc. All
// members must accept the same payloads: later changes to this table or the codec need a new
// feature level.
struct DumpedType {
  storage::ValueType type;
  // `stored` is the value of the key's row. nullopt if nothing is left, because all fields of a
  // hash are due.
  std::optional<rdb::Value> (*load)(Keyspace& keys, std::string_view stored,
                                    DumpAllowance& allowance);
  // Returns what the key's row must hold, and puts the element rows of a large collection. Tells of
  // no changes, because RESTORE is one change.
  std::string (*store)(Keyspace& keys, ParsedDump& value);
};
const DumpedType& dumped_type(const rdb::Value& value);

// The payload for a value. nullopt if nothing is left of it, or if it is too much for the reply
// that it will be part of, which is then left out. The record may be as stored. Its value is no
// longer valid afterwards.
std::optional<std::string> dump(Keyspace& keys, const storage::Record& record,
                                resp::ReplyWriter& reply);

}  // namespace kvorum::command
