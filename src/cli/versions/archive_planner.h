// Plans the rollback of a prefix from an archive, which has keys of any type and age, with their
// deadlines. Main thread only.
#pragma once

#include "cli/versions/archived_keys.h"
#include "cli/versions/rollback_plan.h"

namespace kvorum::cli {

// Completes `query` with what the cluster says, and reads the archive once. `client` and `rollback`
// must outlive the planner.
Result<RollbackPlanner> archive_planner(client::Remote& client, const PrefixRollback& rollback,
                                        ArchiveQuery query, const ReadArchive& read);

}  // namespace kvorum::cli
