#include "storage/store/redo_files.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <vector>

#include "storage/store/store_folder.h"

namespace kvorum::storage {
namespace {

// More than this comes from large values or large commands. A checkpoint suits those better.
constexpr uint64_t kRedoFileBytesMax = 64 << 20;
constexpr uint64_t kRedoBytesMax = uint64_t{2} << 30;
// The files never take what the store or the log may need.
constexpr uint64_t kRedoFreeBytesMin = uint64_t{2} << 30;
// So many rows take about three seconds to load. A row counts once more for each KiB.
constexpr uint64_t kRedoRowsQuick = 3'000'000;
// If the disk is slow, the versions that wait must not fill the memory.
constexpr int kChangeSetsMax = 3;

constexpr std::string_view kRedoSuffix = ".redo";

}  // namespace

RedoFiles::Place RedoFiles::place_of(const AppliedState& state) {
  return {state.applied.index.value(), state.items_done};
}

void RedoFiles::open(const std::string& folder, const FunctionRef<bool(raft::EntryId)>& is_logged) {
  folder_ = folder;
  checkpointed_ = place_of(set_.applied_state());
  std::vector<std::string> names = names_in(folder).value_or(std::vector<std::string>());
  std::ranges::sort(names);
  // A replay takes checkpoints while they fit, which loading cannot.
  const bool has_room = free_store_bytes(folder) >= kRedoFreeBytesMin;
  for (const std::string& name : names) {
    if (!name.ends_with(kRedoSuffix)) continue;
    const std::string path = fmt::format("{}/{}", folder, name);
    if (const auto size = has_room ? load_redo_file(path, set_, is_logged) : std::nullopt) {
      add({path, place_of(set_.applied_state()), *size});
      std::from_chars(name.data(), name.data() + name.size(), next_number_, 16);
      ++next_number_;
    } else {
      ::unlink(path.c_str());
    }
  }
  saved_ = place_of(set_.applied_state());
  extended_ = !files_.empty();
  set_.pass_changes_to([this](std::unique_ptr<ChangeSet> changes) { receive(std::move(changes)); });
  thread_.host(*this);
  thread_.start();
  open_.store(true);
}

void RedoFiles::close() {
  if (!open_.exchange(false)) return;
  set_.pass_changes_to({});
  thread_.stop();
  remove_up_to(saved_);
}

bool RedoFiles::extend() {
  if (!open_.load()) return false;
  if (!cut_asked_.exchange(true)) mailbox_.post(Cut{});
  return start_is_quick_.load();
}

void RedoFiles::drop() {
  if (bytes_.load() > 0) mailbox_.post(Drop{});
}

void RedoFiles::note_checkpoint(const AppliedState& state) {
  if (open_.load()) mailbox_.post(Checkpointed{place_of(state)});
}

void RedoFiles::receive(std::unique_ptr<ChangeSet> changes) {
  Changed changed{
      place_of(changes->from()), place_of(changes->to()), changes->is_written_back(), {}};
  if (change_sets_.load() < kChangeSetsMax) {
    change_sets_.fetch_add(1);
    changed.changes = std::move(changes);
  }
  mailbox_.post(std::move(changed));
}

bool RedoFiles::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  for (Message& message : inbox_) {
    if (auto* changed = std::get_if<Changed>(&message)) {
      save(std::move(*changed));
    } else if (const auto* checkpointed = std::get_if<Checkpointed>(&message)) {
      checkpointed_ = checkpointed->place;
      remove_up_to(checkpointed_);
    } else if (std::holds_alternative<Drop>(message)) {
      remove_up_to(saved_);
      break_chain();
    } else {
      cut_asked_.store(false);
      set_.cut_changes();
    }
  }
  inbox_.clear();
  start_is_quick_.store(gap_end_ <= checkpointed_ &&
                        rows_ + bytes_.load() / 1024 <= kRedoRowsQuick);
  return true;
}

// After a gap, files are of no use until a state comes that a checkpoint may have. The changes up
// to a write-back only get a file if there are others that it connects.
void RedoFiles::save(Changed changed) {
  saved_ = changed.to;
  const bool wanted = changed.changes && !broken_ && (extended_ || !changed.is_written_back);
  if (changed.from != changed.to && !(wanted && try_write(*changed.changes))) break_chain();
  if (changed.is_written_back) broken_ = extended_ = false;
  if (changed.changes) change_sets_.fetch_sub(1);
}

void RedoFiles::break_chain() {
  broken_ = true;
  gap_end_ = saved_;
}

bool RedoFiles::try_write(const ChangeSet& changes) {
  const uint64_t bytes = bytes_.load();
  if (bytes > kRedoBytesMax || free_store_bytes(folder_) < kRedoFreeBytesMin + 4 * bytes) {
    return false;
  }
  std::error_code error;
  if (!std::filesystem::is_directory(folder_, error) && !make_folder(folder_)) return false;
  const std::string path = fmt::format("{}/{:016x}{}", folder_, next_number_++, kRedoSuffix);
  const std::optional<RedoSize> size = write_redo_file(path, changes, kRedoFileBytesMax);
  if (!size) return false;
  add({path, place_of(changes.to()), *size});
  extended_ = true;
  return true;
}

void RedoFiles::add(File file) {
  bytes_.fetch_add(file.size.bytes);
  rows_ += file.size.rows;
  files_.push_back(std::move(file));
}

void RedoFiles::remove_up_to(Place end) {
  for (; !files_.empty() && files_.front().end <= end; files_.pop_front()) {
    ::unlink(files_.front().path.c_str());
    bytes_.fetch_sub(files_.front().size.bytes);
    rows_ -= files_.front().size.rows;
  }
}

}  // namespace kvorum::storage
