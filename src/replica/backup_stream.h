// A backup (backup.h) as one stream, which is written and read in one pass. Used by one thread.
//
//   stream = "kvorum backup stream 1\n" frame(manifest) frame(part of a file)* frame()
//   frame  = length:u32 checksum:u32 payload        little-endian; the length is the payload's
//
// Files follow in the manifest's order, and no frame spans two. The manifest has 0 for their
// checksums. A frame's checksum is the CRC-32C of all lengths and payloads so far, so frames can't
// be dropped or exchanged. The empty frame says that the backup is complete and was verified.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "replica/backup.h"

namespace kvorum::replica {

inline constexpr size_t kBackupFrameBytesMax = 256 << 10;
inline constexpr size_t kBackupStreamFilesMax = 1024;
inline constexpr uint64_t kBackupStreamFileBytesMax = uint64_t{1} << 50;

using ByteSink = std::function<Status(std::string_view bytes)>;

class BackupStreamWriter {
 public:
  explicit BackupStreamWriter(ByteSink sink) : sink_(std::move(sink)) {}

  Status begin(const Backup& backup);
  // The next bytes, all of one file.
  Status append(std::string_view bytes);
  Status finish() { return write_frame({}); }

 private:
  Status write_frame(std::string_view payload);

  const ByteSink sink_;
  uint32_t checksum_ = 0;
};

// Call begin(), read_file() for each file, and finish(). Only then is the stream known to be whole.
class BackupStreamReader {
 public:
  // Returns fewer bytes than `into` holds only at the end of the input.
  using Source = std::function<Result<size_t>(std::span<char> into)>;
  // `name` is for messages.
  BackupStreamReader(Source source, std::string name)
      : source_(std::move(source)), name_(std::move(name)) {}

  Result<Backup> begin();
  // The sink only gets bytes whose checksum is right.
  Status read_file(const storage::CopiedFile& file, const ByteSink& sink);
  Status finish();

  const std::string& name() const { return name_; }
  // After a failure. False if the input could not be read, or is no backup stream.
  bool found_damage() const { return damaged_; }

 private:
  // Their results are valid until the next call.
  Result<std::string_view> read_up_to(size_t bytes);
  Result<std::string_view> read_frame(uint64_t bytes_min, uint64_t bytes_max);

  Status read_signature();
  tl::unexpected<Error> cut_off();
  tl::unexpected<Error> damaged(std::string_view what);

  const Source source_;
  const std::string name_;
  std::string buffer_;
  uint64_t offset_ = 0;
  uint32_t checksum_ = 0;
  bool damaged_ = false;
};

}  // namespace kvorum::replica
