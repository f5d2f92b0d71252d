// Writes a keyspace as an RDB file. Unlike DUMP, it writes collections element by element, so their
// size does not matter. command/rdb describes lengths, strings and values. Any thread.
//
//   file     = "REDIS" version:4 (0xf5 library:string)* database* 0xff crc64:u64le
//   database = 0xfe number:length ((0xfc deadline:u64le)? type:u8 key:string value)*
#pragma once

#include "server/rdb/spool.h"
#include "state/keyspace.h"

namespace kvorum::server {

enum class RdbVersion : uint8_t {
  kRedis70,
  kRedis74,  // only if a hash field has a deadline, which the older format can't express
};

// Writes everything except the checksum. Ends early if the spool fails.
RdbVersion write_rdb_file(command::Keyspace& keys, bool functions_only, Spool& spool);

}  // namespace kvorum::server
