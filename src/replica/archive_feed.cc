#include "replica/archive_feed.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "replica/archive_record.h"
#include "replica/backup.h"

namespace kvorum::replica {

namespace {

// The most that one reply carries. A client loop copies it.
constexpr size_t kFeedPieceBytes = 2 << 20;
// More than a record adds to its entry's data.
constexpr size_t kFeedRecordOverhead = 64;
constexpr size_t kFeedRequestsMax = 32;
constexpr size_t kFeedArchivesMax = 16;
constexpr size_t kFeedLargeBlocksMax = 2;
// An open checkpoint keeps this node from installing snapshots.
constexpr std::chrono::seconds kFeedIdleMax{10};
// After so long without a report, the log is no longer kept for an archive.
constexpr std::chrono::hours kFeedSilenceMax{24};

}  // namespace

ArchiveFeed::ArchiveFeed(Parts parts, std::string wal_folder, std::string cluster, Waker& waker)
    : parts_(parts),
      cluster_(std::move(cluster)),
      files_(storage::make_posix_file_system()),
      tail_(*files_, std::move(wal_folder)),
      mailbox_(kFeedRequestsMax, waker),
      published_(std::make_shared<const Archives>()) {}

bool ArchiveFeed::post(Request request) {
  in_use_.store(true, std::memory_order_relaxed);
  return mailbox_.try_post(std::move(request), 1);
}

void ArchiveFeed::look() {
  if (!in_use_.load(std::memory_order_relaxed)) return;
  if (mailbox_.empty()) mailbox_.post(Look{}, 1);
}

bool ArchiveFeed::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  for (Message& message : inbox_) {
    std::visit([this](auto& content) { handle(content); }, message);
  }
  inbox_.clear();
  let_go();
  return true;
}

void ArchiveFeed::handle(Request& request) {
  std::visit([this](auto& content) { handle(content); }, request);
}

void ArchiveFeed::handle(ReadLog& request) {
  LogPiece piece;
  // Read before the applied state, which then has at least what the node had at that time.
  const Monotonic now = parts_.clock.monotonic();
  piece.staleness = parts_.state.staleness(now);
  if (piece.staleness) {
    const UnixMillis time = parts_.state.cluster_time.at(now);
    const auto age = std::chrono::ceil<std::chrono::milliseconds>(*piece.staleness).count();
    piece.time = time - std::min(time, static_cast<UnixMillis>(age) + 1);
  }
  const storage::AppliedState state = parts_.store.applied_state();
  piece.applied = state.applied;
  piece.revision = state.revision;
  const Status filled = request.after ? fill(piece, *request.after, request.offset) : ok();
  if (!filled) return request.done(tl::unexpected(filled.error()));
  request.done(std::move(piece));
}

Status ArchiveFeed::fill(LogPiece& piece, raft::EntryId after, uint64_t offset) {
  std::string block;
  if (auto kept = large_.extract(after.index); kept && offset > 0) {
    block = std::move(kept.mapped().bytes);
  } else {
    const Result<bool> continues =
        tail_.read(after, piece.applied, [&](const ArchivedEntry& entry) {
          const bool fits =
              block.size() + entry.data.size() + kFeedRecordOverhead <= kFeedPieceBytes;
          if (fits || block.empty()) append_archive_record(block, cluster_, entry);
          return fits;
        });
    if (!continues) return tl::unexpected(continues.error());
    piece.continues = *continues;
  }
  piece.block_bytes = block.size();
  piece.bytes = block.substr(std::min<uint64_t>(offset, block.size()), kFeedPieceBytes);
  if (piece.bytes.empty() || offset + piece.bytes.size() == block.size()) return ok();
  if (large_.size() >= kFeedLargeBlocksMax) large_.erase(large_.begin());
  large_[after.index] = {std::move(block), parts_.clock.monotonic()};
  return ok();
}

void ArchiveFeed::handle(OpenBase& request) {
  if (base_) return request.done(fail("{}", kSendsAnotherBackup));
  parts_.snapshotter.post_stream(
      request.at_least, [this, done = std::move(request.done)](Result<SnapshotSource> source) {
        mailbox_.post(BaseReady{std::move(source), done}, 1);
      });
}

void ArchiveFeed::handle(BaseReady& ready) {
  if (!ready.source) return ready.done(tl::unexpected(ready.source.error()));
  // Several requests may have waited for the same checkpoint.
  if (base_) return ready.done(fail("{}", kSendsAnotherBackup));
  base_ = std::move(ready.source->files);
  base_used_ = parts_.clock.monotonic();
  disk_used_at_base_ = parts_.state.disk_used_bytes.load();
  const storage::AppliedState& state = base_->applied_state();
  const bool knows_time = parts_.state.staleness(base_used_).has_value();
  const UnixMillis now = knows_time ? parts_.state.cluster_time.at(base_used_) : 0;
  ready.done(Base{++base_handle_, state, std::max(state.stamp, now), base_->files()});
}

void ArchiveFeed::handle(ReadBase& request) {
  if (!base_ || request.handle != base_handle_) {
    return request.done(fail("this base backup was read too slowly, and is no longer open"));
  }
  const std::vector<storage::BackupSource::File>& files = base_->files();
  if (request.file >= files.size() || request.offset > files[request.file].bytes) {
    return request.done(fail("the base backup has no such file or offset"));
  }
  const uint64_t left = files[request.file].bytes - request.offset;
  std::string bytes(std::min<uint64_t>(left, kFeedPieceBytes), '\0');
  const Result<size_t> read = base_->read(request.file, request.offset, bytes);
  base_used_ = parts_.clock.monotonic();
  if (!read) return request.done(tl::unexpected(read.error()));
  bytes.resize(*read);
  request.done(std::move(bytes));
}

void ArchiveFeed::handle(CloseBase& request) {
  if (request.handle == base_handle_) base_.reset();
}

void ArchiveFeed::handle(Report& report) {
  // While another cluster is archived, the archive of this one falls behind.
  if (report.progress && !report.progress->index && archives_.contains(report.name)) return;
  archives_.erase(report.name);
  if (report.progress) {
    if (archives_.size() >= kFeedArchivesMax) {
      archives_.erase(std::ranges::min_element(
          archives_, {}, [](const auto& archive) { return archive.second.heard; }));
    }
    archives_.emplace(std::move(report.name), *report.progress);
  }
  published_.store(std::make_shared<const Archives>(archives_));
}

void ArchiveFeed::let_go() {
  const Monotonic now = parts_.clock.monotonic();
  // A node that has a leader and falls behind may be waiting to install a snapshot.
  const bool behind =
      parts_.state.leader_id.load() != 0 && parts_.state.staleness(now) > kFeedIdleMax;
  if (now - base_used_ > kFeedIdleMax || behind || parts_.state.outgrows_disk(disk_used_at_base_))
    base_.reset();
  std::erase_if(large_, [now](const auto& kept) { return now - kept.second.used > kFeedIdleMax; });
  uint64_t archived = NodeState::kNoArchive;
  for (const auto& [name, progress] : archives_) {
    if (!progress.index || now - progress.heard > kFeedSilenceMax) continue;
    archived = std::min(archived, progress.index->value());
  }
  parts_.state.archived_index.store(archived);
}

}  // namespace kvorum::replica
