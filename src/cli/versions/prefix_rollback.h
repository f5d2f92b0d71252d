// `kvorum rollback --prefix`: brings all keys with a prefix back to a moment, in one transaction.
// That transaction begins with CHECKALL, so it only runs on the keys that it was planned for.
// With --missing, most keys are created one by one instead, each unless it exists by then.
#pragma once

#include "cli/versions/rollback_plan.h"

namespace kvorum::cli {

// Prints a summary. After a failure nothing has changed, unless it says so.
Status roll_back_prefix(client::Remote& client, const PrefixRollback& rollback,
                        const RollbackPlanner& planner);

}  // namespace kvorum::cli
