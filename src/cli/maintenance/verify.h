// Verifies stores and backups without changing them. Errors describe the damage. Main thread only.
#pragma once

#include <filesystem>
#include <memory>
#include <stop_token>
#include <string>

#include "net/fd.h"
#include "replica/backup.h"
#include "storage/store/frozen_store.h"

namespace kvorum::maintenance {

// Keeps nodes out of the data folder that `folder` is, or is a part of.
Result<net::Fd> lock_out_nodes(const std::filesystem::path& folder);
// A missing permission must not be reported as damage.
Status require_readable(const std::filesystem::path& folder);

using VerifiedStore = Result<std::unique_ptr<storage::FrozenStore>>;

VerifiedStore verify_store(const std::string& folder);
// Compares the files with the manifest, and then verifies the store that they form. Checksums alone
// would accept a faithful copy of a damaged store.
VerifiedStore verify_backup(const replica::Backup& backup);
// Reads one file of a backup's store in `folder`. Fails if it differs, or if `stop` is requested.
Status compare_with_manifest(const std::string& folder, const storage::CopiedFile& expected,
                             const std::stop_token& stop = {});

}  // namespace kvorum::maintenance
