// The files in the store's folder: whether they are a store, their sizes, syncing.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace kvorum::storage {

// The engine's list of a backup's files. A folder with neither this file nor the engine's own
// metadata can't be opened.
inline constexpr std::string_view kBackupRecord = "WiredTiger.backup";

// An open file, closed by the destructor.
class Descriptor {
 public:
  Descriptor(const std::string& path, int flags)
      : number_(::open(path.c_str(), flags | O_CLOEXEC, 0640)) {}
  ~Descriptor() {
    if (number_ >= 0) ::close(number_);
  }
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;

  int number() const { return number_; }
  bool ok() const { return number_ >= 0; }

 private:
  const int number_;
};

// Creates the folder, and missing parent folders. Only its owner may access it. Syncs the folders
// above it, even if it existed already.
Status make_folder(const std::string& folder);
Result<std::vector<std::string>> names_in(const std::string& folder);
// Syncs a file, or the entries of a folder.
Status sync_path(const std::string& path);
// Syncs the folder's files and its entries.
Status sync_store_files(const std::string& folder);
std::string without_trailing_slash(const std::string& folder);
std::string parent_folder(const std::string& folder);

// Returns whether the folder holds a store. Fails if it holds anything else, or if there are data
// files without the engine's metadata: opening those would silently create an empty store over
// them.
Result<bool> examine_store_folder(const std::string& folder);
// Call this if the folder holds no store, before one is created there: removes what an interrupted
// creation has left and the engine can't continue.
void remove_incomplete_creation(const std::string& folder);

// Whether the folder is a store that crashed while it was being copied, and not a copy. The engine
// must not see its backup record: it would return to that checkpoint, and cut off all later ones.
bool has_stale_backup_record(const std::string& folder);
// The removal is durable.
Status remove_backup_record(const std::string& folder);

uint64_t folder_bytes(const std::string& folder);

// Space that can still be written on the folder's disk.
uint64_t free_store_bytes(const std::string& folder);

}  // namespace kvorum::storage
