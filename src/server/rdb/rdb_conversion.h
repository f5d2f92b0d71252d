// Converts the store to an RDB file. It takes a checkpoint and reads that, because the engine may
// cancel a view that stays open for long. Any thread that may wait for the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/disk.h"
#include "base/function_ref.h"
#include "config/config.h"
#include "net/temporary_file.h"
#include "rdb/file_writer.h"
#include "state/keyspace.h"
#include "storage/store/store.h"

namespace kvorum::server {

// Writes the libraries of functions. Ends early if the file fails.
void export_libraries(command::Keyspace& keys, rdb::FileWriter& file);

struct RdbConversion {
  std::string_view name;  // differs among conversions that run at the same time
  bool functions_only = false;
  UnixMillis now = 0;  // keys that are due by then are left out
  const SpareRoom& room;
  std::string path;  // of the file, or of its folder
  // Called for about each megabyte. An error ends the conversion.
  std::function<Status()> go_on;
};

struct ConvertedRdb {
  uint64_t bytes = 0;  // without the checksum, which is not written
  uint64_t revision = 0;
  std::string warning;  // if older servers cannot load the file
};

Result<ConvertedRdb> convert_to_rdb(storage::Store& store, const Config& config,
                                    const RdbConversion& conversion,
                                    const net::TemporaryFile& file);

// Passes the first `bytes` of the file to `take` in parts, and returns their checksum as the end of
// the file.
Result<std::string> read_rdb_parts(const net::TemporaryFile& file, uint64_t bytes,
                                   FunctionRef<Status(std::string part)> take);

}  // namespace kvorum::server
