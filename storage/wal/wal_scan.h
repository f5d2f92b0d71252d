// Reads one segment file: every valid frame in order, then whatever follows the last one. It
// accepts the remains of a single unfinished write, and refuses anything else as damage. README.md
// explains the rules.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "storage/files/file_system.h"
#include "storage/wal/wal_format.h"

namespace kvorum::storage::wal {

struct ScannedSegment {
  uint64_t last_frame_at = 0;  // offset of the last valid frame
  uint64_t end = 0;            // where the next frame goes
  uint64_t next_frame = 0;     // sequence number of that frame
  uint64_t torn_end = 0;       // an unfinished write left something in [end, torn_end)
};

// Receives the records of each frame. The error says what is wrong with them.
using FrameVisitor = std::function<Status(std::string_view records)>;

// Also checks that the file still has the size with which it was created.
Result<SegmentHeader> read_segment_header(File& file, const std::string& path);

// Changes nothing. The caller must check that the frames continue in the next segment. Only then is
// it safe to ignore an unfinished write in an older segment.
Result<ScannedSegment> scan_segment(File& file, const std::string& path,
                                    const SegmentHeader& header, const FrameVisitor& visit);

// The error for a log that must not be used.
tl::unexpected<Error> damaged(const std::string& path, uint64_t offset, std::string_view what);

inline tl::unexpected<Error> as_error(const IoError& error) {
  return tl::unexpected<Error>(Error{error.message});
}

}  // namespace kvorum::storage::wal
