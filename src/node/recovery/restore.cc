#include "node/recovery/restore.h"

#include <fcntl.h>
#include <sys/file.h>

#include <filesystem>

#include "base/logger.h"
#include "node/folder/data_folder.h"
#include "node/folder/plain_file.h"
#include "node/folder/stored_state.h"
#include "replica/backup.h"
#include "storage/store/store_folder.h"

namespace kvorum::server {

namespace {

raft::Configuration alone(raft::NodeId node, FeatureLevel level) {
  raft::Configuration configuration;
  configuration.level = level;
  configuration.voters = {node};
  // The node announces its addresses when it starts.
  configuration.members = {{node, "", ""}};
  return configuration;
}

// This empty file shows that a store and a log without an identity are only a restore's copy.
std::string mark_of(const std::string& folder) {
  return folder + "/restoring";
}

Status mark_unfinished(const std::string& folder) {
  const Result<net::Fd> mark = open_plain_file(mark_of(folder), O_RDWR | O_CREAT);
  return mark ? storage::sync_path(folder) : tl::unexpected(mark.error());
}

// The caller must hold the folder's lock.
void remove_unfinished(const std::string& folder) {
  std::error_code error;
  for (const std::string& name : storage::names_in(folder).value_or(std::vector<std::string>())) {
    if (name != "store" && name != "wal" && !name.starts_with("identity")) continue;
    std::filesystem::remove_all(std::filesystem::path(folder) / name, error);
    if (error) return;
  }
  std::filesystem::remove(mark_of(folder), error);
}

void remove_interrupted(const std::string& folder) {
  const Result<net::Fd> lock = open_plain_file(folder + "/LOCK", O_RDONLY);
  if (!lock || !lock->valid() || flock(lock->get(), LOCK_EX | LOCK_NB) != 0) return;
  std::error_code error;
  if (!std::filesystem::exists(mark_of(folder), error)) return;
  if (!std::filesystem::exists(folder + "/identity", error) && !error) remove_unfinished(folder);
}

// The parts of `path` that do not exist, the innermost first.
std::vector<std::filesystem::path> missing_parts(std::filesystem::path path) {
  std::vector<std::filesystem::path> missing;
  std::error_code error;
  for (; path.has_relative_path(); path = path.parent_path()) {
    if (symlink_status(path, error).type() != std::filesystem::file_type::not_found) break;
    missing.push_back(path);
  }
  return missing;
}

// Closes the store again.
Result<storage::AppliedState> rolled_forward(const DataFolder& folder, const Config& config,
                                             const RollForward& roll_forward) {
  const auto store = storage::Store::open(store_options(folder, config));
  if (!store) return tl::unexpected(store.error());
  if (Status rolled = roll_forward(**store); !rolled) return tl::unexpected(rolled.error());
  return (*store)->checkpoint();
}

Result<std::string> fill(DataFolder& folder, const Config& config, const StoreSource& source,
                         RevisionsUsed used, const RollForward& roll_forward) {
  Status copied = mark_unfinished(folder.path());
  if (copied) copied = source.copy_to(folder.store_path());
  if (!copied) return tl::unexpected(copied.error());
  auto state = storage::Store::verify(folder.store_path(), cache_bytes_of(config));
  if (state && roll_forward) state = rolled_forward(folder, config, roll_forward);
  if (!state) return tl::unexpected(state.error());
  Result<std::string> history = begin_cluster(
      folder, config, *state, alone(folder.node(), state->configuration->level), used);
  if (!history) return history;
  if (Status s = folder.save_identity(folder.identity()); !s) return tl::unexpected(s.error());
  return fmt::format(
      "restored {} keys from {} to {}: node {} of the new cluster {}\n"
      "Start it with --data-dir {}; other nodes join it with empty folders and --join.\n{}",
      state->key_count, source.name, folder.path(), folder.node(), folder.cluster(), folder.path(),
      *history);
}

}  // namespace

Result<std::string> restore_backup(const std::string& backup, const Config& config,
                                   RevisionsUsed used, const RollForward& roll_forward) {
  const Result<replica::Backup> found = replica::read_backup(backup);
  if (!found) return tl::unexpected(found.error());
  if (found->stale == true) log_warning("{}", replica::kStaleBackup);
  const auto copy = [&](const std::string& to) { return replica::copy_backup_files(*found, to); };
  return restore_store({backup, copy}, config, used, roll_forward);
}

Result<std::string> restore_store(const StoreSource& source, const Config& config,
                                  RevisionsUsed used, const RollForward& roll_forward) {
  remove_interrupted(config.node.data_dir);
  std::error_code ignored;
  const auto before = std::filesystem::status(config.node.data_dir, ignored);
  const auto created = missing_parts(config.node.data_dir + "/LOCK");
  Result<DataFolder> folder = DataFolder::make(config.node.data_dir);
  if (!folder) return tl::unexpected(folder.error());
  Result<std::string> report = fill(*folder, config, source, used, roll_forward);
  if (!report) {
    remove_unfinished(folder->path());
    for (const std::filesystem::path& path : created) std::filesystem::remove(path, ignored);
    if (exists(before)) std::filesystem::permissions(folder->path(), before.permissions(), ignored);
    return report;
  }
  std::filesystem::remove(mark_of(folder->path()), ignored);
  return report;
}

}  // namespace kvorum::server
