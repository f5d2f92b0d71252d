// Executes the log on a damaged store, in memory. An item that needs a lost key is left out, and
// the keys that it may have changed count as outdated from then on. All other items are executed,
// so a key that is not among the store's Losses afterwards has every write of the log. One thread.
#pragma once

#include <cstdint>
#include <span>

#include "command/table.h"
#include "node/recovery/salvage_etcd.h"
#include "raft/types.h"
#include "storage/salvage/damaged_store.h"

namespace kvorum::server {

// Without these rows, the users, shared options, scripts and functions are not known.
bool lost_shared_rows(const storage::DamagedStore& store);

// The entries must be executable, and follow the store's state. Returns the number of commands and
// transactions that were left out.
uint64_t replay_on_damage(const command::CommandTable& table,
                          std::span<const raft::EntryPtr> entries, storage::DamagedStore& store,
                          EtcdLosses& etcd);

}  // namespace kvorum::server
