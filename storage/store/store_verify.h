// Verifies a store: the engine checks every page, and then no table may lack a row. For scrubs,
// received snapshots, backups and restores. The errors describe any damage.
#pragma once

#include <string>

#include "base/result.h"
#include "storage/store/store.h"
#include "storage/store/wt_session.h"

namespace kvorum::storage {

// Reads every table of the store in `options.folder` completely. The store must not be open.
Result<AppliedState> verify_store(const StoreOptions& options);
// The same for an engine that was just opened.
Result<AppliedState> verify_tables(WtConnection& connection, const std::string& folder);

}  // namespace kvorum::storage
