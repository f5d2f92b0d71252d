#include "node/folder/stored_state.h"

#include <utility>

#include "base/compartment.h"
#include "base/logger.h"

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

}  // namespace

bool continues(const storage::WalRecovery& log, raft::EntryId applied) {
  return log.compacted_term == raft::Term() || log.compacted_term == applied.term;
}

storage::StoreOptions store_options(const DataFolder& folder, const Config& config) {
  storage::StoreOptions options;
  options.folder = folder.store_path();
  options.cache_bytes = store_bytes_of(config);
  options.readers_max = config.server.io_threads + config.embedded.readers + 5;
  options.log = in_this_compartment(log_store);
  return options;
}

Result<StoredState> open_stored_state(const DataFolder& folder, const Config& config,
                                      DiskCare care) {
  StoredState state;
  storage::StoreOptions store_opening = store_options(folder, config);
  if (care.disk_full) store_opening.disk_full = in_this_compartment(std::move(care.disk_full));
  Result<std::unique_ptr<storage::Store>> store = storage::Store::open(store_opening);
  if (!store) return tl::unexpected(store.error());
  state.store = std::move(*store);
  state.files = storage::make_posix_file_system();
  storage::WalOptions options;
  options.folder = folder.wal_path();
  options.segment_bytes = config.storage.wal_segment_bytes;
  options.disk_low = care.disk_low;
  const raft::EntryId applied = state.store->applied_state().applied;
  auto wal = storage::Wal::open(*state.files, options, applied.index, state.recovery);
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
