// Adds base backups to an archive, and removes old ones with the log that only they need. For one
// thread at a time, of the process that holds the archive's lock.
#pragma once

#include <cstdint>
#include <set>

#include "cli/maintenance/archive/layout.h"
#include "cli/maintenance/archive/node_link.h"

namespace kvorum::maintenance::archive {

// Copies a new checkpoint of the node into the strand, and verifies it. After a failure, nothing
// of it is left.
Result<Base> take_base(NodeLink& node, const fs::path& strand, const NodeLink::Patient& patient);

// Keeps the newest `keep` base backups of the cluster, not counting `damaged` ones; 0 keeps all.
// `verified`, which was just added to the strand that is being written, always stays.
// Other clusters' are left alone, so a node that has lost its data can't
// displace good backups. Nor can gaps and repairs: backups within `spacing` count as one.
// Prints what it removes.
Status remove_old_bases(const fs::path& verified, const std::set<fs::path>& damaged, uint64_t keep,
                        cli::Millis spacing);

}  // namespace kvorum::maintenance::archive
