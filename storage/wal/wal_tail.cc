#include "storage/wal/wal_tail.h"

#include <algorithm>
#include <iterator>

#include "storage/wal/wal_scan.h"

namespace kvorum::storage {

namespace {

// A read begins at most this far before its first entry.
constexpr uint64_t kTailMarkBytes = 128 << 10;
constexpr uint64_t kTailWindowBytes = 64 << 10;

// The frames of one segment, as far as they are complete.
class GrowingSegment {
 public:
  GrowingSegment(File& file, const wal::SegmentHeader& header)
      : file_(file), file_bytes_(header.file_bytes), salt_(header.salt()) {}

  // The frame's records, valid until the next call. Nothing if it is not, or not yet, there.
  Result<std::optional<std::string_view>> records_at(uint64_t offset, uint64_t frame) {
    if (offset + wal::kSectorBytes > file_bytes_) return std::nullopt;
    if (Status read = fetch(offset, wal::kSectorBytes); !read) return tl::unexpected(read.error());
    wal::FrameHeader header;
    if (!wal::decode_frame_header(content_, salt_, header) || header.sequence != frame) {
      return std::nullopt;
    }
    const uint64_t bytes = wal::frame_disk_bytes(header.record_bytes);
    if (bytes > file_bytes_ - offset) return std::nullopt;
    if (Status read = fetch(offset, bytes); !read) return tl::unexpected(read.error());
    wal::join_sectors(content_);
    if (!wal::checksum_matches(content_, salt_, header)) return std::nullopt;
    return std::string_view(content_).substr(wal::kFrameHeaderBytes, header.record_bytes);
  }

 private:
  // Into content_. Small frames share a read.
  Status fetch(uint64_t offset, uint64_t bytes) {
    if (offset < window_at_ || offset + bytes > window_at_ + window_.size()) {
      auto read = file_.read(offset, std::max(bytes, kTailWindowBytes));
      if (!read) return wal::as_error(read.error());
      if (read->size() < bytes) return fail("a segment of the write-ahead log ends early");
      if (bytes >= kTailWindowBytes) {
        content_ = std::move(*read);
        return ok();
      }
      window_at_ = offset;
      window_ = std::move(*read);
    }
    content_.assign(window_, offset - window_at_, bytes);
    return ok();
  }

  File& file_;
  const uint64_t file_bytes_;
  const uint32_t salt_;
  uint64_t window_at_ = 0;
  std::string window_;
  std::string content_;
};

// The entry after which a start or a reset lets the log continue.
std::optional<raft::EntryId> continued_by(const wal::Record& record) {
  if (const auto* start = std::get_if<wal::StartRecord>(&record)) return start->last;
  if (const auto* reset = std::get_if<wal::ResetRecord>(&record)) return reset->last;
  return std::nullopt;
}

}  // namespace

Result<bool> WalTail::read(raft::EntryId after, raft::EntryId committed, const Visit& visit) {
  if (after.index >= committed.index) {
    return after.index > committed.index || after.term == raft::Term() || after == committed;
  }
  Status scanned = begin_before(after.index);
  if (scanned) {
    scanned = walk(end_, [this](const Position& at, std::string_view records) {
      note_frame(at, records);
      return true;
    });
  }
  if (!scanned) {
    marks_.clear();
    return tl::unexpected(scanned.error());
  }
  if (after.index < floor_) return false;
  if (last_ < committed.index || term_at(committed.index) != committed.term) {
    return fail("entry {} can't be read from the write-ahead log", committed.index);
  }
  const raft::Term term = term_at(after.index);
  if (term != after.term && term != raft::Term() && after.term != raft::Term()) return false;
  return visit_entries(after.index, committed.index, visit).map([] { return true; });
}

std::string WalTail::path_of(uint64_t segment) const {
  return folder_ + "/" + wal::segment_name(segment);
}

// Keeps what is known if it reaches back far enough. Otherwise the scan begins again, in the newest
// segment that was started before the entry after `after` was written.
Status WalTail::begin_before(raft::Index after) {
  const auto names = files_.list(folder_);
  if (!names) return wal::as_error(names.error());
  std::vector<uint64_t> segments;
  for (const std::string& name : *names) {
    if (uint64_t number = 0; wal::parse_segment_name(name, number)) segments.push_back(number);
  }
  if (segments.empty()) return fail("{} has no segments", folder_);
  while (!marks_.empty() && marks_.front().position.segment < segments.front()) {
    marks_.pop_front();
    if (!marks_.empty()) floor_ = std::max(floor_, marks_.front().highest);
  }
  if (!marks_.empty() && floor_ <= after) return ok();
  for (; segments.size() > 1; segments.pop_back()) {
    const Result<raft::Index> start = start_of(segments.back());
    if (!start) return tl::unexpected(start.error());
    if (*start <= after) break;
  }
  const Result<raft::Index> start = start_of(segments.back());
  if (!start) return tl::unexpected(start.error());
  // The scan would only show again that the entries are gone.
  if (*start > after && !marks_.empty() && marks_.front().position.segment == segments.back() &&
      floor_ <= *start) {
    return ok();
  }
  marks_.clear();
  terms_.clear();
  end_ = {.segment = segments.back()};
  floor_ = last_ = *start;
  highest_ = raft::Index();
  return ok();
}

Result<raft::Index> WalTail::start_of(uint64_t segment) {
  std::optional<raft::EntryId> start;
  Position position{.segment = segment};
  const auto walked = walk_segment(position, [&start](const Position&, std::string_view records) {
    if (wal::Record first; wal::RecordReader(records).next(first)) start = continued_by(first);
    return false;
  });
  if (!walked) return tl::unexpected(walked.error());
  if (!start) return fail("the first frame of {} can't be read", path_of(segment));
  return start->index;
}

// Leaves `position` behind the last frame that was visited.
Status WalTail::walk(Position& position, const VisitFrame& visit) {
  while (true) {
    // Looked up first: once the next segment exists, this one is complete.
    const std::string next_path = path_of(position.segment + 1);
    const auto next = files_.open(next_path, FileSystem::Mode::kOpenExisting);
    const Result<bool> more = walk_segment(position, visit);
    if (!more) return tl::unexpected(more.error());
    if (!*more || !next) return ok();
    const auto header = wal::read_segment_header(**next, next_path);
    if (!header) return tl::unexpected(header.error());
    if (header->first_frame != position.frame) {
      return fail("{} is damaged at offset {}", path_of(position.segment), position.offset);
    }
    position = {.segment = position.segment + 1};
  }
}

// Returns whether `visit` wants more.
Result<bool> WalTail::walk_segment(Position& position, const VisitFrame& visit) {
  const std::string path = path_of(position.segment);
  const auto file = files_.open(path, FileSystem::Mode::kOpenExisting);
  if (!file) return wal::as_error(file.error());
  const auto header = wal::read_segment_header(**file, path);
  if (!header) return tl::unexpected(header.error());
  if (position.offset == 0) {
    position = {position.segment, wal::kSegmentHeaderBytes, header->first_frame};
  }
  GrowingSegment segment(**file, *header);
  while (true) {
    const auto records = segment.records_at(position.offset, position.frame);
    if (!records) return tl::unexpected(records.error());
    if (!*records) return true;
    const bool more = visit(position, **records);
    position.offset += wal::frame_disk_bytes((*records)->size());
    ++position.frame;
    if (!more) return false;
  }
}

void WalTail::note_frame(const Position& at, std::string_view records) {
  if (marks_.empty() || marks_.back().position.segment != at.segment ||
      at.offset - marks_.back().position.offset >= kTailMarkBytes) {
    marks_.push_back({at, highest_});
  }
  wal::RecordReader reader(records);
  for (wal::Record record; reader.next(record);) {
    if (const auto* entry = std::get_if<wal::EntryRecord>(&record)) {
      floor_ = std::min(floor_, entry->id.index.prev());
      highest_ = std::max(highest_, entry->id.index);
      note_last(entry->id);
    } else if (const auto* reset = std::get_if<wal::ResetRecord>(&record)) {
      marks_ = {{at, raft::Index()}};
      terms_.clear();
      floor_ = reset->last.index;
      highest_ = raft::Index();
      note_last(reset->last);
    } else if (const auto* start = std::get_if<wal::StartRecord>(&record)) {
      note_last(start->last);
    }
  }
}

void WalTail::note_last(raft::EntryId last) {
  while (!terms_.empty() && terms_.back().index >= last.index) terms_.pop_back();
  if (terms_.empty() || terms_.back().term != last.term) terms_.push_back(last);
  last_ = last.index;
}

raft::Term WalTail::term_at(raft::Index index) const {
  const auto later = std::ranges::upper_bound(terms_, index, {}, &raft::EntryId::index);
  return later == terms_.begin() ? raft::Term() : std::prev(later)->term;
}

Status WalTail::visit_entries(raft::Index after, raft::Index last, const Visit& visit) {
  const auto later = std::ranges::upper_bound(marks_, after, {}, &Mark::highest);
  Position position = (later == marks_.begin() ? later : std::prev(later))->position;
  bool more = true;
  Status walked = walk(position, [&](const Position&, std::string_view records) {
    wal::RecordReader reader(records);
    for (wal::Record record; more && reader.next(record);) {
      const auto* entry = std::get_if<wal::EntryRecord>(&record);
      if (entry == nullptr || entry->id.index != after.next()) continue;
      if (entry->id.term != term_at(entry->id.index)) continue;
      after = after.next();
      more = visit(*entry) && after < last;
    }
    return more;
  });
  if (walked && !more) return ok();
  marks_.clear();
  if (!walked) return walked;
  return fail("entry {} can't be read from the write-ahead log", after.next());
}

}  // namespace kvorum::storage
