// The bytes of the write-ahead log: segment header, frames of stamped sectors, records. Contains
// only encoders and decoders: no files, no policy. README.md explains the reasons for the format.
//
//   segment  = header:4096 frame* (zero bytes)
//   frame    = (content:508 stamp:u32)*            whole sectors of 512 bytes, none shared
//   content  = length:u32 sequence:u64 checksum:u32 header_checksum:u32 record* (zero bytes)
//   record   = kind:u8 body
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "raft/types.h"

namespace kvorum::storage::wal {

inline constexpr uint32_t kFormatVersion = 1;
inline constexpr size_t kSectorBytes = 512;
inline constexpr size_t kStampBytes = 4;
inline constexpr size_t kSectorContentBytes = kSectorBytes - kStampBytes;
// The header has a block of its own, so writing the first frame never touches it.
inline constexpr size_t kSegmentHeaderBytes = 4096;
inline constexpr size_t kFrameHeaderBytes = 20;
// Limit for the records of one frame. A frame holds what the log writer writes at once, and the
// limits of its mailbox are far lower.
inline constexpr size_t kFrameRecordBytesMax = size_t{1} << 31;

struct SegmentHeader {
  uint64_t log_id = 0;       // the same in all segments of a log; random
  uint64_t sequence = 0;     // of the segment; increases by one
  uint64_t first_frame = 0;  // sequence number of its first frame
  uint64_t file_bytes = 0;   // the file's size when it was created

  // Seeds every checksum and stamp in the segment, so that frames of other segments are not
  // accepted.
  uint32_t salt() const;
};

// The result has kSegmentHeaderBytes bytes.
std::string encode(const SegmentHeader& header);
// The error says what is wrong with the bytes, for a message that begins with the file's name.
Result<SegmentHeader> decode_segment_header(std::string_view bytes);

// "<16 hex digits>.wal". While a segment is being created, its name also has the suffix.
std::string segment_name(uint64_t sequence);
inline constexpr std::string_view kUnfinishedSuffix = ".new";
// Returns false if `name` is not the name of a segment.
bool parse_segment_name(std::string_view name, uint64_t& sequence);

// The last four bytes of every sector of a frame. An unwritten sector has zero there, so a stamp
// always has at least eight bits set.
uint32_t frame_stamp(uint32_t salt, uint64_t frame_sequence);
inline uint32_t sector_stamp(std::string_view sector) {
  return get_u32_le(sector.data() + kSectorContentBytes);
}

// Size on disk of a frame with this many bytes of records.
constexpr uint64_t frame_disk_bytes(uint64_t record_bytes) {
  return (kFrameHeaderBytes + record_bytes + kSectorContentBytes - 1) / kSectorContentBytes *
         kSectorBytes;
}

struct FrameHeader {
  uint32_t record_bytes = 0;
  uint64_t sequence = 0;
  uint32_t checksum = 0;  // of all content after the header, padding included
};
// Decodes the first bytes of a frame. Returns false if the header's own checksum does not match.
bool decode_frame_header(std::string_view bytes, uint32_t salt, FrameHeader& header);

// Removes the stamps from whole sectors, in place. What remains is the content.
void join_sectors(std::string& sectors);
// Returns whether `content`, from join_sectors(), matches the checksum in its header.
bool checksum_matches(std::string_view content, uint32_t salt, const FrameHeader& header);

// Builds one frame at a time. The data of an entry is copied once, to its place in the frame.
class FrameBuilder {
 public:
  void clear();
  bool empty() const { return fields_.empty(); }
  uint64_t disk_bytes() const { return frame_disk_bytes(fields_.size() + data_bytes_); }

  void add_start(raft::EntryId last);
  void add_reset(raft::EntryId last);
  void add(const raft::HardState& hard_state);
  void add(raft::EntryPtr entry);

  // Writes the finished frame of disk_bytes().
  void seal(uint32_t salt, uint64_t sequence, char* frame) const;
  std::string seal(uint32_t salt, uint64_t sequence) const;

 private:
  void add_marker(uint8_t kind, raft::EntryId last);

  std::string fields_;  // the records without the data of entries
  // Each with the place in fields_ where its data belongs.
  std::vector<std::pair<size_t, raft::EntryPtr>> entries_;
  size_t data_bytes_ = 0;
};

// The first record of a segment, unless that is a reset: the last entry of the log when the segment
// was started.
struct StartRecord {
  raft::EntryId last;
};
// The log starts again after `last`. Everything written before is void.
struct ResetRecord {
  raft::EntryId last;
};
struct EntryRecord {
  raft::EntryId id;
  raft::EntryKind kind = raft::EntryKind::kNoop;
  UnixMillis stamp = 0;
  std::string_view data;
};
using Record = std::variant<StartRecord, ResetRecord, raft::HardState, EntryRecord>;

// Walks the records of a frame without copying.
class RecordReader {
 public:
  explicit RecordReader(std::string_view records) : in_(records) {}
  // Returns false at the end, or if the bytes are not valid records (then ok() is false).
  bool next(Record& record);
  bool ok() const { return in_.ok() && known_; }

 private:
  ByteReader in_;
  bool known_ = true;
};

}  // namespace kvorum::storage::wal
