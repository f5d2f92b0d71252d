// Copies a checkpoint that is held open to a folder.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "storage/store/store.h"

namespace kvorum::storage {

struct CopiedFile {
  std::string name;
  uint64_t bytes = 0;
  uint32_t checksum = 0;  // CRC-32C of the whole file
};

// Asked before each part. An error ends the copy.
using MayCopy = std::function<Status()>;

// Copies a backup into `to`, which is created and must be empty, and syncs everything. The copy
// can't be opened before its last file is there. Returns what was copied.
Result<std::vector<CopiedFile>> copy_backup(BackupSource& source, const std::string& to,
                                            const MayCopy& may_go_on = ok);

}  // namespace kvorum::storage
