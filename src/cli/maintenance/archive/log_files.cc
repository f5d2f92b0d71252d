#include "cli/maintenance/archive/log_files.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "storage/store/read_only_files.h"
#include "storage/wal/wal_scan.h"

namespace kvorum::maintenance::archive {
namespace {

using storage::wal::as_error;

// A file ends with the block that reaches this size.
constexpr uint64_t kLogFileBytes = 16 << 20;

}  // namespace

Result<std::optional<ArchivedEntry>> LogReader::next() {
  while (!strand_.head || last_.index < strand_.head->last.index) {
    if (rest_.empty()) {
      if (Status loaded = load_next_file(); !loaded) return tl::unexpected(loaded.error());
      continue;
    }
    const size_t offset = content_.size() - rest_.size();
    const auto entry = replica::take_archive_record(rest_, strand_.cluster);
    if (entry && entry->id.index == last_.index.next()) {
      last_ = entry->id;
      return entry;
    }
    const bool known = entry && (entry->id.index < last_.index || entry->id == last_ ||
                                 (entry->id.index == last_.index && last_.term == raft::Term()));
    if (!known) {
      if (!entry && replica::is_cut_archive_record(rest_)) failure_ = Failure::kCut;
      return fail("{} is damaged at offset {}", log_path(strand_.folder, *file_).string(), offset);
    }
  }
  return std::nullopt;
}

Status LogReader::load_next_file() {
  const auto later = std::ranges::upper_bound(strand_.files, last_.index.value() + 1);
  if (later == strand_.files.begin() || *std::prev(later) == file_) {
    failure_ = Failure::kMissing;
    if (!strand_.head && later == strand_.files.end()) return tl::unexpected(strand_.head.error());
    return fail("{} lacks the entries after {}: a log file is missing or was cut",
                strand_.folder.string(), last_.index);
  }
  file_ = *std::prev(later);
  const auto files = storage::make_read_only_file_system();
  const auto file =
      files->open(log_path(strand_.folder, *file_), storage::FileSystem::Mode::kOpenExisting);
  if (!file) return as_error(file.error());
  const auto size = (*file)->size();
  if (!size) return as_error(size.error());
  auto content = (*file)->read(0, std::min(*size, kLogFileBytes + replica::kArchiveRecordBytesMax));
  if (!content) return as_error(content.error());
  content_ = std::move(*content);
  rest_ = content_;
  return ok();
}

Status check_entries(const Strand& strand, uint64_t first, uint64_t last) {
  LogReader reader(strand, {raft::Term(), raft::Index(first - 1)});
  while (true) {
    const auto entry = reader.next();
    if (!entry) return tl::unexpected(entry.error());
    if (!*entry || (*entry)->id.index.value() >= last) return ok();
  }
}

Status check_newest_file(const Strand& strand) {
  if (!strand.head) return tl::unexpected(strand.head.error());
  return check_entries(strand, strand.head->file, strand.head->last.index.value());
}

LogAppender::LogAppender(const Strand& strand)
    : folder_(strand.folder),
      cluster_(strand.cluster),
      head_(*strand.head),
      committed_(head_),
      files_(storage::make_posix_file_system()) {}

Result<LogAppender> LogAppender::open(const Strand& strand) {
  LogAppender log(strand);
  for (const uint64_t file : strand.files) {
    if (file < log.head_.file || (file == log.head_.file && log.head_.bytes > 0)) continue;
    const auto removed = log.files_->remove(log_path(strand.folder, file));
    if (!removed) return as_error(removed.error());
  }
  if (Status opened = log.open_file(); !opened) return tl::unexpected(opened.error());
  return log;
}

Status LogAppender::open_file() {
  using Mode = storage::FileSystem::Mode;
  auto file = files_->open(log_path(folder_, head_.file),
                           head_.bytes == 0 ? Mode::kCreateNew : Mode::kOpenExisting);
  if (!file) return as_error(file.error());
  file_ = std::move(*file);
  storage::IoStatus ready = file_->truncate(head_.bytes);
  if (ready) ready = file_->sync_data();
  if (ready) ready = files_->sync_folder(folder_);
  return ready ? ok() : as_error(ready.error());
}

// Writes to a file that somebody has removed, replaced or cut would succeed.
Status LogAppender::require_whole_file() const {
  const std::string path = log_path(folder_, head_.file);
  std::error_code error;
  const uint64_t bytes = fs::file_size(path, error);
  if (error) return fail("{} is gone", path);
  if (bytes < head_.bytes) return fail("{} was cut", path);
  return ok();
}

Status LogAppender::append(std::string_view records, const Head& end) {
  if (!records.empty()) {
    if ((std::exchange(file_ended_, false) && head_.bytes > 0) || head_.bytes >= kLogFileBytes) {
      if (Status committed = commit(); !committed) return committed;
      head_.file = head_.last.index.value() + 1;
      head_.bytes = 0;
      if (Status opened = open_file(); !opened) return opened;
    }
    if (Status whole = require_whole_file(); !whole) return whole;
    const storage::IoStatus written = file_->write(head_.bytes, records);
    if (!written) return as_error(written.error());
  }
  head_ = {end.last,       end.time, end.revision, head_.file, head_.bytes + records.size(),
           end.last_header};
  return ok();
}

Status LogAppender::commit() {
  if (head_ == committed_) return ok();
  if (head_.last != committed_.last) {
    if (const storage::IoStatus synced = file_->sync_data(); !synced) {
      return as_error(synced.error());
    }
  }
  if (Status whole = require_whole_file(); !whole) return whole;
  if (Status written = write_head(folder_, cluster_, head_); !written) return written;
  committed_ = head_;
  return ok();
}

}  // namespace kvorum::maintenance::archive
