// The last step of `kvorum restore` and `kvorum force-new-cluster`: a store that holds all data
// becomes the state of a new cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "config/config.h"
#include "node/folder/data_folder.h"
#include "storage/store/new_history.h"

namespace kvorum::server {

// The operator's bound for all revisions that were ever used (--revision-above), if there is one.
using RevisionsUsed = std::optional<uint64_t>;
inline constexpr uint64_t kRevisionsUsedMax = storage::kFirstRevisionMax - 1;

// Fails if no new history could follow `state` now (storage/new_history.h).
Status check_new_history(const storage::AppliedState& state, RevisionsUsed used);

// `state` is that of the folder's store, which must be closed. Begins a new history with
// `configuration`, also for the MVCC database, and drops the log. It can be repeated until the
// identity is saved. Returns a message for the operator.
Result<std::string> begin_cluster(DataFolder& folder, const Config& config,
                                  const storage::AppliedState& state,
                                  const raft::Configuration& configuration, RevisionsUsed used);

}  // namespace kvorum::server
