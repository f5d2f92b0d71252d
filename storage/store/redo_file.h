// One redo file: a ChangeSet on disk. It is not synced, so any part of it may be missing.
//
//   file  = block(head) block(change+)* block()          change: see row_change.h
//   block = bytes:u32le checksum:u32le content           CRC-32C of all blocks so far
//   head  = "kvorumRD" version:u8 from:string to:string configuration:string
//
// `from` and `to` are applied states (store_format.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/function_ref.h"
#include "storage/working_set/change_set.h"
#include "storage/working_set/working_set.h"

namespace kvorum::storage {

struct RedoSize {
  uint64_t bytes = 0;
  uint64_t rows = 0;
};

// nullopt: see ChangeSet::encode(), or the disk has refused. Then no file is left.
std::optional<RedoSize> write_redo_file(const std::string& path, const ChangeSet& changes,
                                        uint64_t bytes_max);

// Makes the file's changes in one transaction, if it is whole, begins at the working set's state,
// and ends with an entry that `is_logged`. Otherwise it changes nothing and returns nullopt.
std::optional<RedoSize> load_redo_file(const std::string& path, WorkingSet& set,
                                       const FunctionRef<bool(raft::EntryId)>& is_logged);

}  // namespace kvorum::storage
