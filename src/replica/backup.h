// A backup is a folder with `store`, the files of a checkpoint, and `manifest`, which describes
// them. The manifest is written last, so a backup without one is incomplete.
//
//   manifest = checked lines (base/checked_lines.h):
//     format 1 | cluster <id> | taken_ms <Unix time> | term, index: of the last entry
//     revision <number> | keys <number> | file <CRC-32C> <bytes> <name>, one for each file
//     stale yes|no, optional: whether it may lack writes that were acknowledged before it began
// Older versions copied the files directly to the folder and wrote no manifest.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "raft/types.h"
#include "storage/store/store.h"
#include "storage/store/store_copy.h"

namespace kvorum::replica {

struct Backup {
  std::string cluster;
  UnixMillis taken_ms = 0;
  raft::EntryId last;
  uint64_t revision = 0;
  uint64_t keys = 0;
  std::vector<storage::CopiedFile> files;
  std::string store;         // the folder that contains them
  bool has_manifest = true;  // without one, only the files' names and sizes are known
  std::optional<bool> stale = std::nullopt;  // nothing: its writer has not recorded that
};

inline constexpr std::string_view kStaleBackup =
    "this backup is stale: it may lack writes that were acknowledged before it was taken";

// A node's refusal to send a checkpoint. It ends with that other transfer.
inline constexpr std::string_view kSendsAnotherBackup = "this node is sending another base backup";

// Whether a name that comes from outside may become part of a path.
bool is_safe_file_name(std::string_view name);

std::string manifest_of(const Backup& backup);
// Leaves Backup::store empty. `name` is for messages.
Result<Backup> parse_manifest(std::string_view text, const std::string& name);

// Returns the folder of the backup `name`, which may also be a whole path. It must be directly in
// `root`, unless `anywhere` is set: then any other path is taken from the working directory.
Result<std::string> place_of_backup(const std::string& root, std::string_view name, bool anywhere);

struct BackupOrder {
  std::string folder;    // must be absent or empty
  raft::Index at_least;  // the backup fails if the checkpoint ends before this entry
  bool stale = false;
};

struct BackupWatch {
  storage::MayCopy may_go_on;
  std::function<void()> scrubs_a_page;
  std::function<void()> copy_is_damaged;
};

// Copies the last checkpoint, and scrubs the copy. If this fails, the copied files are removed.
Status write_backup(storage::Store& store, const BackupOrder& order, const std::string& cluster,
                    UnixMillis now, const BackupWatch& watch);
// Completes a backup whose files are durably in `folder`.
Status write_manifest(const std::string& folder, const Backup& backup);
// Fails if the backup is incomplete or its manifest is damaged. Does not read the files.
Result<Backup> read_backup(const std::string& folder);
// Durably copies the store's files to `to`. If a file has changed since the backup was taken, it
// fails and names the file.
Status copy_backup_files(const Backup& backup, const std::string& to);

}  // namespace kvorum::replica
