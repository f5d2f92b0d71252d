#include "storage/wal/wal.h"

#include <algorithm>
#include <random>
#include <utility>

#include "base/check.h"
#include "base/disk.h"
#include "storage/files/block_buffer.h"
#include "storage/wal/wal_format.h"
#include "storage/wal/wal_recovery.h"
#include "storage/wal/wal_scan.h"

namespace kvorum::storage {

namespace {

using wal::FrameBuilder;
using wal::kSectorBytes;
using wal::Segment;

// Space is filled with zeros ahead of frames up to this size. Syncing blocks that were written
// before is cheaper, because the file system has no metadata to write. For large frames this does
// not pay off: their space would be written twice.
constexpr uint64_t kZeroedFrameMax = 16 << 10;
// So many frames after a large one get no zeros either, because the next large one would fill them.
constexpr uint64_t kFramesNearLargeOne = 8;
// That delays one in 512 single writes, by about as long as a few syncs take.
constexpr uint64_t kZerosAhead = 256 << 10;
static_assert(kZeroedFrameMax + kZerosAhead + 2 * kDiskBlockBytes <= BlockBuffer::kSmallBytes);
// Size of a segment that is created while the disk is low on space, or the log is at rest.
constexpr uint64_t kSegmentBytesLow = 1 << 20;
// A larger share could make the disk low for as long as the segment lasts.
constexpr uint64_t kFreeBytesPerSegmentByte = 16;

bool is_disk_full(const IoError& error) {
  return means_full_disk(error.number);
}

uint64_t draw_log_id() {
  std::random_device device;
  return (uint64_t{device()} << 32) | device();
}

class SegmentedWal final : public Wal {
 public:
  SegmentedWal(FileSystem& files, WalOptions options, wal::RecoveredLog& log)
      : files_(files),
        options_(std::move(options)),
        log_id_(log.log_id),
        segments_(std::move(log.segments)),
        newest_(std::move(log.newest)),
        next_frame_(log.next_frame),
        last_(log.last),
        hard_state_(log.recovery.hard_state) {}

  // Creates the first segment in an empty folder.
  Status make_first_segment() {
    log_id_ = options_.log_id != 0 ? options_.log_id : draw_log_id();
    return started(start_segment(0));
  }

  Result<AppendOutcome> write(std::span<const WalBatch> batches) override {
    if (failed_) return tl::unexpected<Error>(*failed_);
    CHECK(!unsynced_, "a frame was written and not synced");
    const Tail tail = encode(batches);
    if (frame_.empty()) return AppendOutcome::kWritten;
    const uint64_t bytes = frame_.disk_bytes();
    if (bytes > newest_.file_bytes - segments_.back().end) {
      auto begun = start_segment(bytes);
      if (!begun || *begun == AppendOutcome::kDiskFull) return begun;
    }
    auto outcome = newest_.file->writes_directly() ? write_blocks() : write_frame();
    frame_.clear();
    if (outcome && *outcome == AppendOutcome::kWritten) {
      segments_.back().end += bytes;
      ++next_frame_;
      last_ = tail.last;
      hard_state_ = tail.hard_state;
      segments_.back().highest = std::max(segments_.back().highest, tail.highest);
      unsynced_ = true;
    }
    return outcome;
  }

  bool begin_sync() override {
    return unsynced_ && !must_rewrite_ && newest_.file->begin_sync_data();
  }

  bool sync_ends_within(std::chrono::milliseconds patience) override {
    return !unsynced_ || newest_.file->sync_ends_within(patience);
  }

  // After a failure, the kernel may have dropped the bytes, and a second sync would succeed without
  // them. So they are written again first, unchanged, because a reader may have seen them.
  Result<AppendOutcome> sync() override {
    if (failed_) return tl::unexpected<Error>(*failed_);
    if (!unsynced_) return AppendOutcome::kWritten;
    IoStatus synced = must_rewrite_ ? newest_.file->write(last_offset_, last_bytes_) : IoStatus();
    if (synced) synced = newest_.file->finish_sync_data();
    if (!synced && !is_disk_full(synced.error())) return give_up(synced.error());
    unsynced_ = must_rewrite_ = !synced;
    return synced ? AppendOutcome::kWritten : AppendOutcome::kDiskFull;
  }

  Status compact(raft::Index index) override {
    if (failed_) return tl::unexpected<Error>(*failed_);
    if (is_at_rest(index) || holds_needed_room()) {
      // On a full disk, the old segment stays.
      if (auto begun = start_segment(0, true); !begun) return tl::unexpected(begun.error());
    }
    size_t obsolete = 0;
    while (obsolete + 1 < segments_.size() && segments_[obsolete].highest <= index) ++obsolete;
    return remove_oldest(obsolete);
  }

  Status reset(raft::EntryId last, const raft::HardState& hard_state) override {
    if (failed_) return tl::unexpected<Error>(*failed_);
    const size_t obsolete = segments_.size();
    auto begun = start_over(last, hard_state, affordable_segment_bytes());
    // The snapshot may have used the last free space. A segment with only this frame is enough for
    // now.
    if (begun && *begun == AppendOutcome::kDiskFull) begun = start_over(last, hard_state, 0);
    if (Status status = started(begun); !status) return status;
    last_ = last;
    hard_state_ = hard_state;
    return remove_oldest(obsolete);
  }

  uint64_t bytes() const override {
    uint64_t sum = 0;
    for (const Segment& segment : segments_) sum += segment.end;
    return sum;
  }
  size_t segments() const override { return segments_.size(); }

 private:
  // The state of the log after the frame that is being written.
  struct Tail {
    raft::EntryId last;
    raft::HardState hard_state;
    raft::Index highest;
  };

  // Whether nothing was written during the checkpoint, and a small segment would save space. A
  // segment that is mostly unused stays, or each checkpoint of a quiet node would make two.
  bool is_at_rest(raft::Index checkpointed) const {
    return !unsynced_ && last_.index <= checkpointed && segments_.back().highest <= checkpointed &&
           segments_.back().end > kSegmentBytesLow;
  }

  uint64_t affordable_segment_bytes() const {
    const uint64_t least = std::min(options_.segment_bytes, kSegmentBytesLow);
    if (options_.disk_low != nullptr && options_.disk_low->load()) return least;
    const uint64_t free = options_.disk_free_bytes ? options_.disk_free_bytes->load() : 0;
    if (free == 0) return options_.segment_bytes;
    return std::clamp(free / kFreeBytesPerSegmentByte, least, options_.segment_bytes);
  }

  // Whether the newest segment was allocated when the disk had much more room than now.
  bool holds_needed_room() const {
    return !unsynced_ && newest_.file_bytes - segments_.back().end > 2 * affordable_segment_bytes();
  }

  Tail encode(std::span<const WalBatch> batches) {
    Tail tail{last_, hard_state_, {}};
    frame_.clear();
    for (const WalBatch& batch : batches) {
      if (batch.hard_state) {
        tail.hard_state = *batch.hard_state;
        frame_.add(tail.hard_state);
      }
      for (const raft::EntryPtr& entry : batch.entries) {
        const raft::Index index = entry->id.index;
        CHECK(index != raft::Index() && index.prev() <= tail.last.index,
              "entry {} does not follow entry {}", index, tail.last.index);
        frame_.add(entry);
        tail.last = entry->id;
        tail.highest = std::max(tail.highest, index);
      }
    }
    return tail;
  }

  // Up to where zeros should follow the frame, which ends at `end`.
  uint64_t end_of_zeros(uint64_t end) {
    if (frame_.disk_bytes() > kZeroedFrameMax) zeros_from_ = next_frame_ + 1 + kFramesNearLargeOne;
    if (end <= written_ || next_frame_ < zeros_from_) return end;
    return std::min(end + kZerosAhead, newest_.file_bytes);
  }

  Result<AppendOutcome> write_frame() {
    const uint64_t at = segments_.back().end;
    const uint64_t end = at + frame_.disk_bytes();
    if (const uint64_t ahead = end_of_zeros(end); ahead > end) {
      const IoStatus zeroed = write_zeros(*newest_.file, end, ahead);
      if (zeroed) written_ = ahead;
      // This is only an optimization. If there is no room for the zeros, frames may still fit.
      if (!zeroed && !is_disk_full(zeroed.error())) return give_up(zeroed.error());
    }
    char* const frame = buffer_.prepare(end - at);
    frame_.seal(newest_.salt, next_frame_, frame);
    last_offset_ = at;
    last_bytes_ = {frame, end - at};
    return write_cached();
  }

  // Writes the whole blocks that the frame lies in, as the kernel's cache would. The sectors of
  // earlier frames get the bytes that they have, so a power cut cannot change them.
  Result<AppendOutcome> write_blocks() {
    const uint64_t at = segments_.back().end;
    const uint64_t end = at + frame_.disk_bytes();
    const uint64_t from = at - at % kDiskBlockBytes;
    const uint64_t to =
        std::min(rounded_up(end_of_zeros(end), kDiskBlockBytes), newest_.file_bytes);
    if (last_block_.size() != at - from) {
      IoResult<std::string> read = newest_.file->read(from, at - from);
      if (!read) return give_up(read.error());
      if (read->size() != at - from) return give_up({EIO, "its newest segment has become shorter"});
      last_block_ = std::move(*read);
    }
    char* const memory = buffer_.prepare(to - from);
    frame_.seal(newest_.salt, next_frame_, std::ranges::copy(last_block_, memory).out);
    std::fill(memory + (end - from), memory + (to - from), '\0');
    const std::string_view blocks(memory, to - from);
    last_offset_ = from;
    last_bytes_ = blocks;
    // A segment may end within a block.
    if (to % kDiskBlockBytes != 0 || !newest_.file->begin_direct_write(from, blocks)) {
      Result<AppendOutcome> outcome = write_cached();
      if (!outcome || *outcome == AppendOutcome::kDiskFull) return outcome;
    }
    last_block_ = blocks.substr(end - end % kDiskBlockBytes - from, end % kDiskBlockBytes);
    written_ = std::max(written_, to);
    return AppendOutcome::kWritten;
  }

  Result<AppendOutcome> write_cached() {
    const IoStatus written = newest_.file->write(last_offset_, last_bytes_);
    if (written) return AppendOutcome::kWritten;
    if (!is_disk_full(written.error())) return give_up(written.error());
    return take_back(segments_.back().end, frame_.disk_bytes());
  }

  // Some file systems only notice during the write that the disk is full, and may have written part
  // of the frame. That part must be durably erased before the next frame is written, because that
  // one gets the same sequence number. If there is no room for that either, sync() completes it.
  Result<AppendOutcome> take_back(uint64_t at, uint64_t bytes) {
    IoStatus erased = write_zeros(*newest_.file, at, at + bytes);
    if (erased) erased = newest_.file->sync_data();
    if (erased) return AppendOutcome::kDiskFull;
    if (!is_disk_full(erased.error())) return give_up(erased.error());
    must_rewrite_ = true;
    return AppendOutcome::kWritten;
  }

  // Starts a segment that continues the log and has room for a frame of `frame_bytes`. It repeats
  // the hard state, so the segments before it are never needed for that.
  Result<AppendOutcome> start_segment(uint64_t frame_bytes, bool small = false) {
    first_.clear();
    first_.add_start(last_);
    first_.add(hard_state_);
    const uint64_t needed = wal::kSegmentHeaderBytes + first_.disk_bytes() + frame_bytes;
    const uint64_t usual = std::max(affordable_segment_bytes(), needed);
    const uint64_t least = std::max(std::min(options_.segment_bytes, kSegmentBytesLow), needed);
    if (small) return write_segment(least);
    auto begun = write_segment(usual);
    // If there is no room for a normal segment, a few small entries may still fit.
    const bool full = begun && *begun == AppendOutcome::kDiskFull;
    if (full && least < usual) begun = write_segment(least);
    return begun;
  }

  Result<AppendOutcome> start_over(raft::EntryId last, const raft::HardState& hard_state,
                                   uint64_t file_bytes) {
    first_.clear();
    first_.add_reset(last);
    first_.add(hard_state);
    return write_segment(file_bytes);
  }

  // Creates a segment of about `file_bytes` that begins with the frame in first_. It gets its final
  // name once it is complete and durable, so a segment with that name is never incomplete.
  Result<AppendOutcome> write_segment(uint64_t file_bytes) {
    wal::SegmentHeader header;
    header.log_id = log_id_;
    header.sequence = segments_.empty() ? 1 : segments_.back().sequence + 1;
    header.first_frame = next_frame_;
    const uint64_t used = wal::kSegmentHeaderBytes + first_.disk_bytes();
    header.file_bytes = rounded_up(std::max(file_bytes, used), kSectorBytes);
    const std::string path = options_.folder + "/" + wal::segment_name(header.sequence);
    const std::string unfinished = path + std::string(wal::kUnfinishedSuffix);

    auto file = fill_segment(unfinished, header);
    IoStatus in_place;
    if (file) in_place = files_.rename(unfinished, path);
    if (!file || !in_place) {
      const IoError& error = file ? in_place.error() : file.error();
      if (!is_disk_full(error)) return give_up(error);
      // This file holds nothing that was acknowledged. If it can't be removed, the next attempt
      // fails and says so.
      (void)files_.remove(unfinished);
      return AppendOutcome::kDiskFull;
    }
    if (IoStatus synced = files_.sync_folder(options_.folder); !synced) {
      return give_up(synced.error());
    }
    segments_.push_back(Segment{header.sequence, path, used, {}});
    newest_ = wal::OpenSegment{std::move(*file), header.file_bytes, header.salt()};
    written_ = used;
    last_block_.clear();
    ++next_frame_;
    return AppendOutcome::kWritten;
  }

  IoResult<std::unique_ptr<File>> fill_segment(const std::string& path,
                                               const wal::SegmentHeader& header) {
    auto file = files_.open(path, FileSystem::Mode::kCreateNew);
    if (!file) return file;
    IoStatus done = (*file)->allocate(header.file_bytes);
    if (done) {
      std::string bytes = wal::encode(header);
      bytes.append(first_.seal(header.salt(), header.first_frame));
      done = (*file)->write(0, bytes);
    }
    if (done) done = (*file)->sync_data();
    if (!done) return tl::unexpected<IoError>(std::move(done.error()));
    return file;
  }

  // Removes the oldest segment first and makes each removal durable, so that a crash always leaves
  // contiguous segments.
  Status remove_oldest(size_t count) {
    for (; count > 0; --count) {
      if (IoStatus removed = files_.remove(segments_.front().path); !removed) {
        return wal::as_error(removed.error());
      }
      segments_.erase(segments_.begin());
      if (IoStatus synced = files_.sync_folder(options_.folder); !synced) {
        return give_up(synced.error());
      }
    }
    return ok();
  }

  static Status started(const Result<AppendOutcome>& begun) {
    if (!begun) return tl::unexpected<Error>(begun.error());
    if (*begun == AppendOutcome::kDiskFull) {
      return fail("there is no room on the disk for a segment of the write-ahead log");
    }
    return ok();
  }

  tl::unexpected<Error> give_up(const IoError& error) {
    failed_ = Error{fmt::format("the write-ahead log can't be written: {}", error.message)};
    return tl::unexpected<Error>(*failed_);
  }

  FileSystem& files_;
  const WalOptions options_;
  uint64_t log_id_ = 0;
  std::vector<Segment> segments_;  // oldest first; the last one is newest_
  BlockBuffer buffer_;             // outlives the file, which may be writing from it
  wal::OpenSegment newest_;
  std::string last_block_;  // what newest_ has in its last, incomplete block; empty if unknown
  uint64_t written_ = 0;    // newest_ was written up to here, if only with zeros
  uint64_t next_frame_;
  uint64_t zeros_from_ = 0;  // the first frame that zeros may follow
  raft::EntryId last_;
  raft::HardState hard_state_;
  FrameBuilder frame_;
  FrameBuilder first_;           // the first frame of a new segment
  bool unsynced_ = false;        // the last frame is not synced yet
  bool must_rewrite_ = false;    // and the disk may lack it
  uint64_t last_offset_ = 0;     // of last_bytes_
  std::string_view last_bytes_;  // in buffer_; they contain that frame
  std::optional<Error> failed_;
};

}  // namespace

Result<AppendOutcome> Wal::append(std::span<const WalBatch> batches) {
  Result<AppendOutcome> outcome = write(batches);
  if (!outcome) return outcome;
  const Result<AppendOutcome> synced = sync();
  if (!synced) return tl::unexpected(synced.error());
  if (*synced == AppendOutcome::kWritten) return outcome;
  return fail("there is no room on the disk to sync the write-ahead log");
}

Result<std::unique_ptr<Wal>> Wal::open(FileSystem& files, WalOptions options, raft::Index after,
                                       WalRecovery& recovered, const WalApproval& approve) {
  auto log = wal::recover_log(files, options.folder, after, approve);
  if (!log) return tl::unexpected<Error>(std::move(log.error()));
  const bool is_new = log->segments.empty();
  const bool behind = log->last.index < after;
  auto wal = std::make_unique<SegmentedWal>(files, std::move(options), *log);
  recovered = std::move(log->recovery);
  Status ready = ok();
  if (is_new) {
    ready = wal->make_first_segment();
  } else if (behind) {
    ready = wal->reset(raft::EntryId{raft::Term(), after}, recovered.hard_state);
  }
  if (!ready) return tl::unexpected<Error>(std::move(ready.error()));
  return wal;
}

}  // namespace kvorum::storage
