// Plans the rollback of a prefix from the history that the cluster keeps. Main thread only.
#pragma once

#include "cli/versions/rollback_plan.h"

namespace kvorum::cli {

// `id` stands for the end of its transaction. The other arguments must outlive the planner.
RollbackPlanner history_planner(client::Remote& client, const PrefixRollback& rollback, EventId id);

}  // namespace kvorum::cli
