#include "node/recovery/new_cluster.h"

#include <vector>

#include "base/clock.h"
#include "node/folder/stored_state.h"
#include "state/mvcc/compaction.h"
#include "state/mvcc/rows.h"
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

// Opening the store also completes its postponed changes.
Result<command::mvcc::State> stored_etcd_state(const storage::StoreOptions& options) {
  const auto store = storage::Store::open(options);
  if (!store) return tl::unexpected(store.error());
  const std::unique_ptr<storage::Reader> reader = (*store)->new_reader();
  const command::mvcc::State state = command::mvcc::State::read(reader->begin());
  reader->end();
  return state;
}

}  // namespace

Status check_new_history(const storage::AppliedState& state, RevisionsUsed used) {
  const auto start = storage::choose_history_start(state, SystemClock().wall_ms(), used);
  return start ? ok() : tl::unexpected(start.error());
}

Result<std::string> begin_cluster(DataFolder& folder, const Config& config,
                                  const storage::AppliedState& state,
                                  const raft::Configuration& configuration, RevisionsUsed used) {
  const UnixMillis now = SystemClock().wall_ms();
  const auto start = storage::choose_history_start(state, now, used);
  if (!start) return tl::unexpected(start.error());
  const storage::StoreOptions options = store_options(folder, config);
  Result<command::mvcc::State> etcd = stored_etcd_state(options);
  if (!etcd) return tl::unexpected(etcd.error());
  // Even without keys, because the old cluster may have gone on to have some.
  etcd->jump(now);
  const std::string state_row = command::mvcc::row_of(command::mvcc::kState);
  const std::string encoded = etcd->encode();
  const std::string removal_row = command::mvcc::removal_row();
  std::vector<storage::ElementRow> rows;
  if (configuration.level.has_etcd()) rows.push_back({state_row, encoded});
  if (etcd->has_changes()) rows.push_back({removal_row, ""});
  const auto begun = storage::begin_new_history(options, configuration, *start, rows);
  if (!begun) return tl::unexpected(begun.error());
  folder.adopt_level(configuration.level);  // the caller saves the identity last
  if (Status s = begin_log(folder, config, begun->applied); !s) return tl::unexpected(s.error());
  const std::string of_etcd = etcd->is_importing()
                                  ? "An import of etcd's keys is unfinished. Repeat its command, "
                                    "or send RAFT IMPORT ABANDON.\n"
                                  : fmt::format(
                                        "The {} etcd keys continue after etcd revision {}. Earlier "
                                        "revisions are compacted.\n",
                                        etcd->keys, etcd->revision);
  return fmt::format(
      "Event ids and fencing tokens continue after revision {}.\n"
      "Watches that go on from an id of the old cluster are told that its history is gone.\n{}",
      start->revision, etcd->has_changes() || etcd->is_importing() ? of_etcd : "");
}

}  // namespace kvorum::server
