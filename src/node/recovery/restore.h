// kvorum restore: creates a new cluster of one node from a backup (backup.h).
#pragma once

#include <functional>
#include <string>

#include "base/result.h"
#include "config/config.h"
#include "node/recovery/new_cluster.h"

namespace kvorum::server {

// Takes the copy of a backup's store to a later state.
using RollForward = std::function<Status(storage::Store& store)>;

struct StoreSource {
  std::string name;  // for the operator
  // Creates this folder, and durably puts the files of a store into it.
  std::function<Status(const std::string& folder)> copy_to;
};

// Creates the data folder of `config`, which must be missing or empty. Cluster and node get new
// ids, and revisions jump ahead (storage/new_history.h). If this is interrupted, no node starts on
// the folder, and it can be repeated. If it fails, the folder is left as it was. Returns a message
// for the operator.
Result<std::string> restore_store(const StoreSource& source, const Config& config,
                                  RevisionsUsed used, const RollForward& roll_forward = {});
// The same for the backup in a folder.
Result<std::string> restore_backup(const std::string& backup, const Config& config,
                                   RevisionsUsed used = {}, const RollForward& roll_forward = {});

}  // namespace kvorum::server
