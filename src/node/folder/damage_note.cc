#include "node/folder/damage_note.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "base/damage.h"
#include "base/logger.h"
#include "base/parse_number.h"
#include "node/folder/plain_file.h"
#include "node/folder/stored_state.h"
#include "storage/store/stand_in_store.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kPreventsStart = "the node cannot start with this store";
constexpr std::string_view kGivenUp = "it was given up to make room for a snapshot, up to entry ";

std::string known_damage_path(const DataFolder& folder) {
  return folder.path() + "/damage-known";
}

// The file counts even if it is empty, so this works on a full disk and on several threads at once.
// If a power cut takes it, the damage is found again.
Status write_mark(const std::string& path, std::string_view what) {
  const Result<net::Fd> file = open_plain_file(path, O_WRONLY | O_CREAT | O_TRUNC);
  if (!file) return tl::unexpected(file.error());
  const std::string line = fmt::format("{}\n", what);
  static_cast<void>(!::write(file->get(), line.data(), line.size()));
  return ok();
}

std::string start_of_note(const DataFolder& folder) {
  const Result<net::Fd> file = open_plain_file(damage_note_path(folder), O_RDONLY);
  std::string start(256, ' ');
  const ssize_t count = file ? ::read(file->get(), start.data(), start.size()) : 0;
  start.resize(static_cast<size_t>(std::max<ssize_t>(count, 0)));
  return start;
}

}  // namespace

std::string damage_note_path(const DataFolder& folder) {
  return folder.path() + "/damaged";
}

Status note_damage(const DataFolder& folder, std::string_view what, bool prevents_start) {
  return write_mark(damage_note_path(folder), prevents_start
                                                  ? fmt::format("{}\n{}", kPreventsStart, what)
                                                  : std::string(what));
}

bool damage_prevents_start(const DataFolder& folder) {
  return start_of_note(folder).starts_with(kPreventsStart);
}

// Without the note, the next start takes the missing files for damage, with the same result. The
// redo files go first, because they belong to these rows, and the note may need their room.
Status give_up_store(const DataFolder& folder, raft::Index spared) {
  std::error_code ignored;
  std::filesystem::remove_all(folder.path() + "/redo", ignored);
  static_cast<void>(note_damage(folder, fmt::format("{}{}", kGivenUp, spared), true));
  return storage::remove_rows_of_store(folder.store_path());
}

std::optional<raft::Index> store_given_up_to(const DataFolder& folder) {
  const std::string note = start_of_note(folder);
  const std::string start = fmt::format("{}\n{}", kPreventsStart, kGivenUp);
  if (!note.starts_with(start) || !note.ends_with('\n')) return std::nullopt;
  const auto index =
      parse_number<uint64_t>(note.substr(start.size(), note.size() - start.size() - 1));
  return index ? std::optional(raft::Index(*index)) : std::nullopt;
}

Status give_up_entries(const DataFolder& folder, raft::Index spared) {
  const Result<InspectedState> found =
      inspect_stored_state(folder, storage::Inspection::kOnlyState);
  if (!found) return tl::unexpected(found.error());
  storage::AppliedState state = found->checkpoint;
  for (const raft::EntryPtr& entry : found->log.entries) {
    if (entry->id.index > std::min(spared, found->log.hard_state.commit)) break;
    if (entry->kind == raft::EntryKind::kConfiguration) {
      raft::Configuration configuration;
      if (!raft::decode(entry->data, configuration)) break;
      state.set_configuration(configuration);
    }
    state.applied = entry->id;
    state.stamp = entry->stamp;
    state.items_done = 0;
  }
  if (state.applied == found->checkpoint.applied) return ok();
  return storage::advance_store_without_rows(folder.store_path(), state);
}

bool is_damage_known(const DataFolder& folder) {
  return path_exists(known_damage_path(folder));
}

Status set_damage_known(const DataFolder& folder, bool known) {
  const std::string path = known_damage_path(folder);
  return known ? write_mark(path, "see the node's log") : remove_if_there(path);
}

Status postpone_rebuild(const DataFolder& folder) {
  static_cast<void>(set_damage_known(folder, true));
  return remove_if_there(damage_note_path(folder));
}

Status forget_damage(const DataFolder& folder) {
  return set_damage_known(folder, false).and_then([&] {
    return remove_if_there(damage_note_path(folder));
  });
}

bool has_damage_note(const DataFolder& folder) {
  return path_exists(damage_note_path(folder));
}

// The node needs its log and its applied state, so that it keeps its vote and what it has
// acknowledged.
bool can_be_rebuilt(const DataFolder& folder) {
  const Result<InspectedState> state =
      inspect_stored_state(folder, storage::Inspection::kOnlyState);
  if (!state) return false;
  const raft::Configuration newest = end_of(state->checkpoint, state->log).configuration;
  return std::ranges::any_of(newest.voters, [&](raft::NodeId id) { return id != folder.node(); });
}

bool notes_damage_at_start(const DataFolder& folder, const FunctionRef<bool()>& can_be_served) {
  const Result<storage::AppliedState> state = storage::inspect_store(folder.store_path());
  if (state || !reports_damage(state.error().message)) return false;
  if (!can_be_rebuilt(folder) && !can_be_served()) return false;
  const std::string_view what = without_advice(state.error().message);
  log_error("{}", what);
  return note_damage(folder, what, true).has_value();
}

}  // namespace kvorum::server
