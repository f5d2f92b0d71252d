// The opened contents of a data folder: the store at its last checkpoint, and the log after it. For
// a starting node, and for tools that change a folder.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "base/result.h"
#include "config/config.h"
#include "identity/new_cluster.h"
#include "node/folder/data_folder.h"
#include "storage/files/file_system.h"
#include "storage/store/frozen_store.h"
#include "storage/store/store.h"
#include "storage/wal/wal.h"

namespace kvorum::server {

struct StoredState {
  std::unique_ptr<storage::FileSystem> files;
  std::unique_ptr<storage::Store> store;
  std::unique_ptr<storage::Wal> wal;
  storage::WalRecovery recovery;
};

// Whether the entries of `log` follow the store's last entry. They do not after a crash between the
// two steps of installing a snapshot.
bool continues(const storage::WalRecovery& log, raft::EntryId applied);

identity::LogEnd end_of(const storage::AppliedState& applied, const storage::WalRecovery& log);

storage::StoreOptions store_options(const DataFolder& folder, const Config& config);

// How a running node handles a disk that fills up or fails: see storage::StoreOptions and
// WalOptions.
struct DiskCare {
  std::function<bool()> disk_full = {};
  std::function<bool()> free_reserve = {};
  const std::atomic<bool>* disk_low = nullptr;
  const std::atomic<uint64_t>* disk_free_bytes = nullptr;
  const std::atomic<bool>* additions_stop = nullptr;
  const std::atomic<uint64_t>* keyless_bytes = nullptr;
  const std::atomic<bool>* is_replayed = nullptr;
  storage::EngineWatch watch = {};
  bool rebuilds = false;  // the store is a stand-in (storage/store/stand_in_store.h)
};

// What open_stored_state() would find, without changing a file.
struct InspectedState {
  storage::AppliedState checkpoint;
  storage::WalRecovery log;
};
Result<InspectedState> inspect_stored_state(
    const DataFolder& folder, storage::Inspection depth = storage::Inspection::kAllTables);

// Repairs what a crash left behind. If the store or the log is damaged or too new, or if they do
// not belong together, it fails with a message and changes neither.
Result<StoredState> open_stored_state(const DataFolder& folder, const Config& config,
                                      DiskCare care = {});

}  // namespace kvorum::server
