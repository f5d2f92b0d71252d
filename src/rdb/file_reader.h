// FileReader: splits an RDB file (README.md) into its keys while it arrives. It only finds the end
// of each value, and leaves the rest to decode_body(). Memory use follows the bytes received for
// one key. It never reads beyond the end of the file. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace kvorum::rdb {

struct FileItem {
  // Modules write a section even if they were never used. kUnusedModule is such a section.
  enum class Kind : uint8_t { kKey, kLibrary, kModuleData, kUnusedModule, kEnd };

  Kind kind = Kind::kEnd;
  uint64_t db = 0;        // of the key; at the end, the one in which the replication stream starts
  std::string name{};     // of the key or module
  std::string body{};     // a key's type and value as in DUMP, or a library's code
  uint64_t deadline = 0;  // in Unix milliseconds; 0: none
};

class FileReader {
 public:
  // Returns at most `bytes_max` bytes, and none only at the end of the input.
  using Read = std::function<Result<std::string_view>(size_t bytes_max)>;
  // False if fewer than `bytes` are left to read. True if that is unknown.
  using MayHave = std::function<bool(uint64_t bytes)>;
  explicit FileReader(Read read, MayHave may_have = nullptr)
      : read_(std::move(read)), may_have_(std::move(may_have)) {}

  Result<FileItem> next();
  // True if next() has failed because of the file's contents, rather than with an error of `read`.
  // The message may then contain any bytes.
  bool malformed() const { return malformed_; }
  // The checksum at the end of the file, once that is reached. It covers all bytes before it.
  // Nothing if the file was written without one.
  std::optional<uint64_t> checksum() const { return checksum_; }
  // Turns the body of a key into a payload for RESTORE.
  std::string payload_of(std::string body) const;

 private:
  // After a failure, these return zero or an empty string.
  std::string_view take(uint64_t size);
  uint8_t u8();
  uint64_t u64_le();
  uint64_t length();
  // The number of bytes or elements that follow. Fails if the rest of the file is too short for it.
  uint64_t within_file(uint64_t count);
  // Fails if no string is that long.
  uint64_t within_limit(uint64_t bytes);
  uint64_t length_after(uint8_t first);
  std::string string();
  void skip_string();
  void skip_score_text();
  void skip(std::string_view layout);
  void skip_counted(std::string_view layout);
  void skip_stream(uint64_t type);
  void skip_producers();
  void skip_array();
  // True if each was a zero or an empty string, which is how a module counts nothing.
  bool skip_module_fields();
  FileItem read_module_section();
  bool skip_value(uint64_t type);
  void read_header();
  void read_end();
  void read_auxiliary();
  void read_key(uint64_t type, FileItem& item);
  // True if the item is complete.
  bool read_record(FileItem& item);
  void reject(const std::string& reason);

  Read read_;
  MayHave may_have_;
  std::string taken_;
  std::optional<Error> error_;
  bool malformed_ = false;
  bool started_ = false;
  bool valkey_ = false;
  uint16_t version_ = 0;
  std::optional<uint64_t> checksum_;
  uint64_t db_ = 0;
  uint64_t stream_db_ = 0;
};

}  // namespace kvorum::rdb
