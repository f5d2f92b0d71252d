#include "node/folder/stored_state.h"

#include <utility>

#include "base/check.h"
#include "base/compartment.h"
#include "base/damage.h"
#include "base/logger.h"
#include "replica/members/feature_levels.h"
#include "storage/store/read_only_files.h"
#include "storage/store/stand_in_store.h"
#include "storage/wal/wal_recovery.h"

namespace kvorum::server {

namespace {

void log_store(storage::StoreSeverity severity, std::string_view message) {
  switch (severity) {
    case storage::StoreSeverity::kInfo:
      return log_debug("store: {}", message);
    case storage::StoreSeverity::kWarning:
      return log_warning("store: {}", message);
    case storage::StoreSeverity::kError:
      return log_error("store: {}", message);
  }
}

// For functions that the engine calls on threads of its own.
template <class Function>
auto in_this_compartment(Function function) {
  return [compartment = Compartment::current(), function](auto... arguments) {
    const Compartment::Scope scope(compartment);
    return function(arguments...);
  };
}

// Handles a crash between the two steps of installing a snapshot: the remaining log belongs to
// another history, and is dropped.
Status drop_other_history(StoredState& state, raft::EntryId applied) {
  storage::WalRecovery& recovery = state.recovery;
  if (continues(recovery, applied)) return ok();
  recovery.entries.clear();
  if (recovery.hard_state.term < applied.term) recovery.hard_state = {applied.term, {}, {}};
  return state.wal->reset(applied, recovery.hard_state);
}

// A configuration that this version can't read must not reach the core.
Status check_log_level(const storage::WalRecovery& log, const std::string& folder) {
  for (const raft::EntryPtr& entry : log.entries) {
    if (entry->kind != raft::EntryKind::kConfiguration) continue;
    Status supported =
        replica::check_feature_level(raft::encoded_level(entry->data), "the data folder " + folder);
    if (!supported) return supported;
  }
  return ok();
}

// A founder stores its first configuration before it logs anything.
Status check_usable(const DataFolder& folder, const storage::AppliedState& checkpoint,
                    const storage::WalRecovery& log) {
  if (checkpoint.configuration->voters.empty() && !folder.joined() && !log.entries.empty()) {
    return fail(
        "the write-ahead log in {} has entries but the store in {} is empty: it was removed or is "
        "not mounted. Put it back; nothing was changed. {}",
        folder.wal_path(), folder.store_path(), kDamageAdvice);
  }
  return check_log_level(log, folder.path());
}

}  // namespace

bool continues(const storage::WalRecovery& log, raft::EntryId applied) {
  return log.compacted_term == raft::Term() || log.compacted_term == applied.term;
}

identity::LogEnd end_of(const storage::AppliedState& applied, const storage::WalRecovery& log) {
  return identity::end_of_log({applied.applied, applied.stamp, *applied.configuration}, log.entries,
                              log.hard_state.term);
}

storage::StoreOptions store_options(const DataFolder& folder, const Config& config) {
  storage::StoreOptions options;
  options.folder = folder.store_path();
  options.cache_bytes = store_bytes_of(config);
  options.readers_max =
      2 * io_threads_of(config) + long_read_threads_of(config) + config.embedded.readers + 4;
  options.log = in_this_compartment(log_store);
  return options;
}

Result<InspectedState> inspect_stored_state(const DataFolder& folder, storage::Inspection depth) {
  Result<storage::AppliedState> checkpoint = storage::inspect_store(folder.store_path(), depth);
  if (!checkpoint) return tl::unexpected(checkpoint.error());
  const auto files = storage::make_read_only_file_system();
  auto log = storage::wal::recover_log(
      *files, folder.wal_path(), checkpoint->applied.index,
      [&](const storage::WalRecovery& found) { return check_usable(folder, *checkpoint, found); });
  if (!log) return tl::unexpected(log.error());
  if (!continues(log->recovery, checkpoint->applied)) log->recovery.entries.clear();
  return InspectedState{std::move(*checkpoint), std::move(log->recovery)};
}

// Opening the engine shortens and rewrites its files, so the log is judged first. The log is
// repaired last, because completing its reset relies on the store.
Result<StoredState> open_stored_state(const DataFolder& folder, const Config& config,
                                      DiskCare care) {
  using enum storage::Inspection;
  const Result<storage::AppliedState> checkpoint =
      storage::inspect_store(folder.store_path(), care.rebuilds ? kOnlyState : kAllTables);
  if (!checkpoint) return tl::unexpected(checkpoint.error());
  const raft::EntryId applied = checkpoint->applied;
  StoredState state;
  storage::StoreOptions store_opening = store_options(folder, config);
  if (care.disk_full) store_opening.disk_full = in_this_compartment(std::move(care.disk_full));
  store_opening.free_reserve = std::move(care.free_reserve);
  store_opening.additions_stop = care.additions_stop;
  store_opening.keyless_bytes = care.keyless_bytes;
  store_opening.is_replayed = care.is_replayed;
  store_opening.watch = std::move(care.watch);
  const auto open_store = [&](const storage::WalRecovery& log) -> Status {
    if (Status usable = check_usable(folder, *checkpoint, log); !usable) return usable;
    Result<std::unique_ptr<storage::Store>> store =
        care.rebuilds ? storage::open_stand_in(folder.store_path(), *checkpoint)
                      : storage::Store::open(store_opening);
    if (!store) return tl::unexpected(store.error());
    state.store = std::move(*store);
    CHECK(state.store->applied_state().applied == applied, "the store is what was inspected");
    return ok();
  };
  state.files = storage::make_posix_file_system();
  storage::WalOptions options;
  options.folder = folder.wal_path();
  options.segment_bytes = config.storage.wal_segment_bytes;
  options.disk_low = care.disk_low;
  options.disk_free_bytes = care.disk_free_bytes;
  auto wal = storage::Wal::open(*state.files, options, applied.index, state.recovery, open_store);
  if (!wal) return tl::unexpected(wal.error());
  state.wal = std::move(*wal);
  if (state.recovery.torn_bytes > 0) {
    log_warning(
        "the write-ahead log ended in an unfinished write of {} bytes, which was never "
        "acknowledged: cut off",
        state.recovery.torn_bytes);
  }
  if (Status s = drop_other_history(state, applied); !s) return tl::unexpected(s.error());
  return state;
}

}  // namespace kvorum::server
