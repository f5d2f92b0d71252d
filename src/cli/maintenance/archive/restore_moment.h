// `kvorum restore` of an archive. Main thread only.
#pragma once

#include <string>

#include "cli/maintenance/archive/moment.h"
#include "config/config.h"
#include "node/recovery/new_cluster.h"

namespace kvorum::maintenance::archive {

// Like server::restore_backup(), with the state of `moment`. If a base backup is damaged, the one
// before it is used.
Result<std::string> restore_moment(const std::string& archive, const Moment& moment,
                                   const Config& config, server::RevisionsUsed used);

}  // namespace kvorum::maintenance::archive
