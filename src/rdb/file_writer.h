// FileWriter: writes an RDB file (README.md) except for its checksum. It buffers about a megabyte,
// however large a value is. The first error is kept, and later output is dropped. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "rdb/types.h"
#include "rdb/value_writer.h"

namespace kvorum::rdb {

class FileWriter {
 public:
  // Appends, or replaces a few bytes that were written before.
  using Write = std::function<Status(uint64_t offset, std::string_view bytes)>;
  explicit FileWriter(Write write, Dialect dialect = Dialect::kRedis);
  FileWriter(const FileWriter&) = delete;
  FileWriter& operator=(const FileWriter&) = delete;

  void library(std::string_view source);
  void database(uint32_t number);
  // Begins a key. Its value follows through value().
  void key(std::string_view name, uint64_t deadline, Type type);
  ValueWriter& value() { return value_; }

  // The count and the nodes of a stream, an entry at a time. `bytes` is about the entry's size.
  void begin_entries();
  void entry(StreamEntry entry, size_t bytes);
  void end_entries();

  // Writes the buffer if it is full, so call it regularly. False after an error.
  bool spill();
  Status finish();
  // Whether a hash field has a deadline, which the format of Redis 7.0 can't express.
  bool needs_newest_version() const { return needs_newest_version_; }

 private:
  void pack_entries();
  // The bytes must have been appended without a spill() between them.
  void overwrite(uint64_t offset, std::string_view bytes);
  void flush();

  const Write write_;
  std::string buffer_;
  ValueWriter value_;
  uint64_t written_ = 0;
  Status status_;
  bool needs_newest_version_ = false;

  // Of the current stream. The number of nodes comes first, but is known last.
  uint64_t nodes_offset_ = 0;
  uint64_t nodes_ = 0;
  std::vector<StreamEntry> unpacked_;
  size_t unpacked_bytes_ = 0;
};

}  // namespace kvorum::rdb
