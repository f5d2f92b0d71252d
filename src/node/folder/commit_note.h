// CommitNote: the file `committed`, which names the last entry that a member knew to be committed.
// The write-ahead log learns that only with the next entry. Without this file, a member that is
// killed would take its last acknowledged writes for uncommitted, and let a leader overwrite them.
// The file is never synced, so it may be outdated or torn, but it is never ahead. One thread.
//
//   committed = term:u64le index:u64le crc32c:u32le
#pragma once

#include <string>

#include "net/fd.h"
#include "raft/core.h"

namespace kvorum::server {

class CommitNote {
 public:
  explicit CommitNote(const std::string& folder) : path_(folder + "/committed") {}

  // Raises the commit index, if the log has the entry that the file names.
  void add_to(raft::Recovered& recovered) const;
  // A failure only leaves the file outdated.
  void write(raft::EntryId committed);

 private:
  const std::string path_;
  net::Fd file_;
};

}  // namespace kvorum::server
