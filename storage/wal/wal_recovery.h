// recover_log: opens a folder as a log that can be appended to. It checks everything first, and
// changes nothing if it refuses the log. Then it makes durable what an earlier process may not have
// synced, and removes a torn tail.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "raft/types.h"
#include "storage/files/file_system.h"
#include "storage/wal/wal.h"

namespace kvorum::storage::wal {

struct Segment {
  uint64_t sequence = 0;
  std::string path;
  uint64_t end = 0;     // bytes used
  raft::Index highest;  // of all its entries, including overwritten ones; 0 if it has none
};

// The newest segment, open for appending. `file` is null if there is no segment.
struct OpenSegment {
  std::unique_ptr<File> file;
  uint64_t file_bytes = 0;
  uint32_t salt = 0;
};

struct RecoveredLog {
  std::vector<Segment> segments;  // oldest first
  OpenSegment newest;
  uint64_t log_id = 0;
  uint64_t next_frame = 1;
  raft::EntryId last;
  WalRecovery recovery;
};

// Creates `folder` if it is missing.
Result<RecoveredLog> recover_log(FileSystem& files, const std::string& folder, raft::Index after,
                                 const WalApproval& approve = {});

}  // namespace kvorum::storage::wal
