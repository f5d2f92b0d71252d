#include "node/folder/recovered_log.h"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <memory>
#include <utility>

#include "base/feature_level.h"
#include "identity/new_cluster.h"
#include "storage/store/store_folder.h"

namespace kvorum::server {

Status form_cluster(storage::Store& store, const raft::Member& self, bool hold_level) {
  raft::Configuration configuration;
  configuration.voters = {self.id};
  configuration.members = {self};
  configuration.members[0].replica = false;
  configuration.level = hold_level ? kFeatureLevelFloor : kFeatureLevelMax;
  std::unique_ptr<storage::Writer> writer = store.new_writer();
  storage::Transaction& transaction = writer->begin();
  transaction.set_configuration(configuration);
  if (!transaction.commit()) return fail("the first write to the store failed");
  Result<storage::AppliedState> saved = store.checkpoint();
  if (!saved) return tl::unexpected(saved.error());
  return ok();
}

Status forget_join(DataFolder folder) {
  for (const std::string& path :
       {folder.wal_path(), folder.store_path(), folder.path() + "/identity"}) {
    // A folder that is only half removed would look damaged.
    const std::string aside = folder.path() + "/forgotten";
    std::error_code error;
    std::filesystem::remove_all(aside, error);
    if (!error) std::filesystem::rename(path, aside, error);
    if (error) return fail("can't remove {}: {}; empty the data folder", path, error.message());
    if (Status synced = storage::sync_path(folder.path()); !synced) return synced;
    std::filesystem::remove_all(aside, error);
  }
  return ok();
}

// A follower may have executed entries that its own log has lost, because they were not synced yet.
storage::AppliedState load_redo_files(storage::Store& store, const DataFolder& folder,
                                      const storage::WalRecovery& log) {
  const raft::EntryId checkpointed = store.applied_state().applied;
  store.open_redo(folder.path() + "/redo", [&](raft::EntryId id) {
    const auto found = std::ranges::lower_bound(
        log.entries, id.index, {}, [](const raft::EntryPtr& entry) { return entry->id.index; });
    return id == checkpointed || (found != log.entries.end() && (*found)->id == id);
  });
  return store.applied_state();
}

raft::Recovered recovered_from(storage::WalRecovery wal, const storage::AppliedState& applied) {
  raft::Recovered recovered;
  recovered.hard_state = wal.hard_state;
  recovered.snapshot = {applied.applied, applied.stamp, *applied.configuration};
  std::erase_if(wal.entries, [&](const raft::EntryPtr& entry) {
    return entry->id.index <= applied.applied.index;
  });
  recovered.entries = std::move(wal.entries);
  return recovered;
}

raft::Index known_committed(const raft::Recovered& recovered, const storage::AppliedState& state) {
  if (recovered.entries.empty()) return state.applied.index;
  const identity::LogEnd end = identity::end_of_log(recovered.snapshot, recovered.entries, {});
  if (end.configuration.members.size() <= 1) return end.last.index;
  return std::min(end.last.index, std::max(state.applied.index, recovered.hard_state.commit));
}

std::vector<raft::EntryPtr> entries_up_to(const raft::Recovered& recovered, raft::Index last) {
  std::vector<raft::EntryPtr> entries;
  std::ranges::copy_if(recovered.entries, std::back_inserter(entries),
                       [last](const raft::EntryPtr& entry) { return entry->id.index <= last; });
  return entries;
}

}  // namespace kvorum::server
