// `kvorum check` of an archive. Main thread only.
#pragma once

#include "cli/maintenance/archive/layout.h"

namespace kvorum::maintenance::archive {

// Verifies all base backups and the log, and prints which moments can be restored. Returns whether
// everything is intact. An archiver may run meanwhile.
Result<bool> check_archive(const fs::path& folder);

}  // namespace kvorum::maintenance::archive
