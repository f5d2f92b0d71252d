// ArchiveLock: the right to write to an archive. The lock file contains its own inode number and
// time of creation, which no copy of it has. Used by one thread.
#pragma once

#include <utility>

#include "cli/maintenance/archive/layout.h"
#include "net/fd.h"

namespace kvorum::maintenance::archive {

// Whether this is not the folder that the archiver wrote to.
bool is_copy(const fs::path& archive);

class ArchiveLock {
 public:
  explicit ArchiveLock(fs::path archive) : archive_(std::move(archive)) {}

  // False also if the folder was removed, replaced or unmounted since the lock was taken.
  bool is_held() const;
  // Does not wait, and does not create the folder. Removes what an earlier holder left unfinished.
  Status take();

 private:
  const fs::path archive_;
  net::Fd file_;
};

}  // namespace kvorum::maintenance::archive
