#include "storage/store/store_backup.h"

#include <algorithm>

#include "storage/store/store_tables.h"

namespace kvorum::storage {
namespace {

// The engine's description of a file lists them as `WiredTigerCheckpoint.7=(…)`.
std::vector<std::string> checkpoint_names(WtSession& session, const std::string& uri) {
  constexpr std::string_view kName = "WiredTigerCheckpoint.";
  WtWalk metadata(session, "metadata:");
  WT_CURSOR* const cursor = metadata.get();
  const char* value = nullptr;
  cursor->set_key(cursor, uri.c_str());
  wt_check(cursor->search(cursor), "list the checkpoints");
  wt_check(cursor->get_value(cursor, &value), "list the checkpoints");
  const std::string_view text(value);
  std::vector<std::string> names;
  for (size_t at = text.find(kName); at != std::string_view::npos; at = text.find(kName, at + 1)) {
    names.emplace_back(text.substr(at, text.find('=', at) - at));
  }
  return names;
}

}  // namespace

Result<std::unique_ptr<StoreBackup>> StoreBackup::open(WtConnection& connection,
                                                       const StoreOptions& options,
                                                       std::atomic<int>& holders) {
  auto backup = std::unique_ptr<StoreBackup>(new StoreBackup(connection, options, holders));
  if (Status opened = backup->open_files(connection); !opened)
    return tl::unexpected(opened.error());
  for (const File& file : backup->files()) {
    if (!file.name.ends_with(".wt")) continue;
    const Status held = backup->hold_checkpoints(connection, file.name);
    if (!held) return tl::unexpected(held.error());
  }
  return backup;
}

Status StoreBackup::read_state(WtConnection& connection) {
  return read_checkpointed_state(connection, options_.folder).map([this](AppliedState state) {
    state_ = std::move(state);
  });
}

Status StoreBackup::open_files(WtConnection& connection) {
  const std::string& folder = options_.folder;
  WtSession session(connection);
  WT_CURSOR* cursor = nullptr;  // lives as long as the session
  int code = session.get()->open_cursor(session.get(), "backup:", nullptr, nullptr, &cursor);
  if (code == WT_PANIC) wt_fatal(code, "begin a backup");
  if (code != 0) return fail("could not begin a backup of {}: {}", folder, wt_error(code));
  while ((code = cursor->next(cursor)) == 0) {
    const char* name = nullptr;
    wt_check(cursor->get_key(cursor, &name), "list the files of a backup");
    if (name == kBackupRecord) continue;
    if (Status added = files_.add(folder, name); !added) return added;
  }
  if (code != WT_NOTFOUND) wt_fatal(code, "list the files of a backup");
  // The record of the files comes last, because a copy without it is refused. It is read through
  // its descriptor: with its name, the engine would take this folder for a copy after a crash.
  return files_.add(folder, std::string(kBackupRecord)).and_then([&folder] {
    return remove_backup_record(folder);
  });
}

// All that the record lists, because dropping one rewrites the block lists of the next.
Status StoreBackup::hold_checkpoints(WtConnection& connection, const std::string& file) {
  const std::string uri = "file:" + file;
  const std::vector<std::string> names = checkpoint_names(session_, uri);
  checkpoints_ = std::max(checkpoints_, names.size());
  for (const std::string& name : names) {
    WT_CURSOR* cursor = nullptr;  // lives as long as the session
    const int code = session_.get()->open_cursor(session_.get(), uri.c_str(), nullptr,
                                                 ("checkpoint=" + name).c_str(), &cursor);
    if (code == WT_PANIC) wt_fatal(code, "open a checkpoint");
    if (code != 0) return tl::unexpected(connection.opening_failed(code, options_.folder));
  }
  return ok();
}

void StoreBackup::report_damage(std::string_view what) {
  if (options_.watch.damaged) options_.watch.damaged(what);
}

}  // namespace kvorum::storage
