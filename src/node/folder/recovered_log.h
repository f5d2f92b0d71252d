// What a starting node makes of the store and the write-ahead log in its data folder.
#pragma once

#include <vector>

#include "base/result.h"
#include "node/folder/data_folder.h"
#include "raft/core.h"
#include "storage/store/store.h"
#include "storage/wal/wal.h"

namespace kvorum::server {

// Gives a new store its first configuration: a cluster of one.
Status form_cluster(storage::Store& store, const raft::Member& self, bool hold_level);

// Empties the data folder of a node that was about to join a cluster, and has received nothing. Its
// store and log must be closed. If this is interrupted, it is repeated at the next start.
Status forget_join(DataFolder folder);

// Takes the store from its checkpoint as far into the log as its redo files lead. Returns its
// state.
storage::AppliedState load_redo_files(storage::Store& store, const DataFolder& folder,
                                      const storage::WalRecovery& log);

// The entries that `applied` does not cover, and the state that the core begins with.
raft::Recovered recovered_from(storage::WalRecovery wal, const storage::AppliedState& applied);

// The last entry of the recovered log that is known to be committed. For a node without other
// members this is the whole log; otherwise it is what this node knew when it stopped.
raft::Index known_committed(const raft::Recovered& recovered, const storage::AppliedState& state);

// The entries up to `last`.
std::vector<raft::EntryPtr> entries_up_to(const raft::Recovered& recovered, raft::Index last);

}  // namespace kvorum::server
