// The folders and files of an archive. A strand is a log without a gap, of one cluster, with the
// base backups from which it can be replayed. Any thread.
//
//   <archive>/archive.lock                 held by the archiver that writes (archive_lock.h)
//   <archive>/strand-<number>-<cluster>/
//       head                               checked lines: format, cluster and the fields of Head
//       <index of its first entry>.log     records (replica/archive_record.h)
//       base-<time>/                       a backup (replica/backup.h)
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "replica/backup.h"

namespace kvorum::maintenance::archive {

namespace fs = std::filesystem;

inline constexpr const char* kLockName = "archive.lock";
// A folder has one of these names while it is built, and while it is removed.
inline constexpr const char* kUnfinishedName = ".kvorum-unfinished";
inline constexpr const char* kRemovedName = ".kvorum-removed";

// The durable end of a strand's log. Bytes beyond it do not count, and all before it must be
// intact. So an interrupted write is never taken for damage, nor a lost file for the end.
struct Head {
  raft::EntryId last;
  UnixMillis time = 0;    // the log has everything that was committed at this cluster time
  uint64_t revision = 0;  // the log reaches at least this one
  uint64_t file = 0;      // the newest log file. It may be missing if it has no bytes
  uint64_t bytes = 0;
  uint64_t last_header = 0;  // the length and checksum of the last record; 0 if there is none
  bool operator==(const Head&) const = default;
};

struct Base {
  fs::path folder;
  replica::Backup backup;
  std::string etcd_state = {};  // see and_etcd_state(); only known when it has just been taken
};

struct UnreadableBase {
  fs::path folder;
  Error error;
};

// What is known about a strand in a copy of an archive (copies.h).
struct Copied {
  std::vector<fs::path> partial_bases;  // oldest first
  bool ends_early = false;              // the original had more entries
  bool has_hole = false;                // later log files can't be reached
  bool has_own_head = false;            // otherwise the last revision is not known
  uint64_t revision_seen = 0;           // in a head that may be ahead of the log
};

struct Strand {
  fs::path folder;
  uint64_t number = 0;
  std::string cluster;
  Result<Head> head;
  std::vector<uint64_t> files;  // ascending
  std::vector<Base> bases;      // oldest first
  std::vector<UnreadableBase> unreadable_bases;
  std::optional<Copied> copied;
};

// Whether this is a copy with only a part of its newest base backup.
bool lacks_newest_base(const Strand& strand);
// Whether this is a copy with log files that its newest base backup does not lead to.
inline bool has_hole(const Strand& strand) {
  return strand.copied && strand.copied->has_hole;
}
// Whether this is an archive, or one of its strands.
bool is_archive(const fs::path& folder);
// The strands of an archive in the order of their creation, or the one that `folder` is.
Result<std::vector<Strand>> read_strands(const fs::path& folder);
Result<Strand> read_strand(const fs::path& folder);
// Its log begins after `head.last`.
Result<Strand> create_strand(const fs::path& archive, const std::string& cluster, const Head& head);

Status write_head(const fs::path& strand, const std::string& cluster, const Head& head);
fs::path log_path(const fs::path& strand, uint64_t file);
fs::path base_path(const fs::path& strand, UnixMillis time);
// Renames a folder durably.
Status publish_folder(const fs::path& from, const fs::path& to);
// If this is interrupted, no part of the folder is left under its name.
Status remove_folder(const fs::path& folder);
// Removes what an interrupted archiver has left. The caller must hold the lock.
void remove_leftovers(const fs::path& folder);

}  // namespace kvorum::maintenance::archive
