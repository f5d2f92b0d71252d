#include "node/recovery/new_cluster.h"

#include "base/clock.h"
#include "node/folder/stored_state.h"
#include "storage/store/store_folder.h"

namespace kvorum::server {

namespace {

// Leaves an empty log that begins after the store's last entry. So members that join get a
// snapshot, and never execute an entry from before the jump.
Status begin_log(const DataFolder& folder, const Config& config, raft::EntryId last) {
  const auto files = storage::make_posix_file_system();
  storage::WalOptions options;
  options.folder = folder.wal_path();
  options.segment_bytes = config.storage.wal_segment_bytes;
  const auto names = storage::names_in(options.folder);
  const bool is_new = !names || names->empty();
  storage::WalRecovery nothing;
  auto wal = storage::Wal::open(*files, options, is_new ? raft::Index() : last.index, nothing);
  if (!wal) return tl::unexpected(wal.error());
  return (*wal)->reset(last, {last.term, raft::kNoNode, last.index});
}

}  // namespace

Status check_new_history(const storage::AppliedState& state, RevisionsUsed used) {
  const auto start = storage::choose_history_start(state, SystemClock().wall_ms(), used);
  return start ? ok() : tl::unexpected(start.error());
}

Result<std::string> begin_cluster(DataFolder& folder, const Config& config,
                                  const storage::AppliedState& state,
                                  const raft::Configuration& configuration, RevisionsUsed used) {
  const auto start = storage::choose_history_start(state, SystemClock().wall_ms(), used);
  if (!start) return tl::unexpected(start.error());
  const auto begun =
      storage::begin_new_history(store_options(folder, config), configuration, *start);
  if (!begun) return tl::unexpected(begun.error());
  folder.adopt_level(configuration.level);  // the caller saves the identity last
  if (Status s = begin_log(folder, config, begun->applied); !s) return tl::unexpected(s.error());
  return fmt::format(
      "Event ids and fencing tokens continue after revision {}.\n"
      "Watches that go on from an id of the old cluster are told that its history is gone.\n",
      start->revision);
}

}  // namespace kvorum::server
