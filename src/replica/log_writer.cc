#include "replica/log_writer.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "command/batch.h"
#include "replica/applier.h"
#include "replica/raft_stage.h"

namespace kvorum::replica {

namespace {

constexpr int64_t kQuickSyncNs = 500'000;
constexpr int64_t kAverageOver = 8;
constexpr std::chrono::milliseconds kSyncPatience{10};

size_t bytes_of(const raft::PersistRequest& request) {
  size_t bytes = sizeof(request);
  for (const raft::EntryPtr& entry : request.entries) bytes += entry->bytes();
  return bytes;
}

bool has_many_writes(const raft::EntryPtr& entry) {
  return entry->kind == raft::EntryKind::kCommands &&
         command::BatchReader(entry->data).items() >= kEntryWritesMax;
}

}  // namespace

LogWriter::LogWriter(std::unique_ptr<storage::Wal> wal, raft::HardState hard_state, DiskWatch& disk,
                     const Clock& clock, NodeState& state, ClientGateway& clients, Waker& waker)
    : wal_(std::move(wal)),
      disk_(disk),
      clock_(clock),
      state_(state),
      clients_(clients),
      hard_state_(hard_state),
      // The core limits what is outstanding (uncommitted_bytes_max).
      mailbox_(kUnboundedMailbox, waker) {
  publish_size();
}

void LogWriter::attach(RaftStage& raft, Applier& applier) {
  raft_ = &raft;
  applier_ = &applier;
}

void LogWriter::post_persist(raft::PersistRequest request) {
  const bool many = std::ranges::any_of(request.entries, has_many_writes);
  const size_t bytes = std::max(bytes_of(request), many ? kEntryBytesMax : 0);
  mailbox_.post(std::move(request), bytes);
}

void LogWriter::post_compact(raft::Index index) {
  // Removing files takes as long as a large write, so this counts as one: it must not run on a
  // client loop.
  mailbox_.post(Compact{index}, kEntryBytesMax);
}

void LogWriter::post_reset(raft::EntryId last) {
  mailbox_.post(Reset{last});
}

void LogWriter::post_retry() {
  mailbox_.post(Retry{});
}

bool LogWriter::quick() const {
  return usual_sync_ns_.load(std::memory_order_relaxed) <= kQuickSyncNs &&
         !disk_keeps_waiting_.load(std::memory_order_relaxed) && mailbox_.bytes() < kEntryBytesMax;
}

bool LogWriter::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  for (Message& message : inbox_) {
    if (auto* persist = std::get_if<raft::PersistRequest>(&message)) {
      if (persist->hard_state) hard_state_ = *persist->hard_state;
      unwritten_.push_back(std::move(*persist));
    } else if (auto* request = std::get_if<Compact>(&message)) {
      compact_to_ = std::max(compact_to_, request->index);
    } else if (auto* request = std::get_if<Reset>(&message)) {
      finish_despite_full_disk();
      if (!unwritten_.empty()) write();
      finish_despite_full_disk();
      reset(request->last);
    }
  }
  inbox_.clear();
  if (!finish_soon()) {
    mailbox_.post(Finish{});
    return true;
  }
  if (!unwritten_.empty() && !under_way_) write();
  if (compact_to_ > raft::Index()) {
    finish();
    compact(std::exchange(compact_to_, raft::Index()));
  }
  return true;
}

void LogWriter::write() {
  // Otherwise the core would hear of a sync that covers less than its token says.
  CHECK(!unwritten_.empty() && !under_way_, "a write of the log overlaps the sync before it");
  batches_.clear();
  size_t bytes = 0;
  for (const raft::PersistRequest& request : unwritten_) {
    batches_.push_back({request.hard_state, request.entries});
    bytes += bytes_of(request);
  }
  const Monotonic began = clock_.monotonic();
  Result<storage::AppendOutcome> outcome = wal_->write(batches_);
  if (!outcome) die("write-ahead log: {}", outcome.error().message);
  if (*outcome == storage::AppendOutcome::kDiskFull) return block();
  state_.log_blocked.store(false);
  under_way_ = UnderWay{unwritten_.back().token, bytes, began, clock_.monotonic() - began};
  unwritten_.clear();
  // If there is nothing else to do, and this thread may wait, a plain sync is faster.
  const bool idle = applier_->idle();
  if (idle && !quick() && !applier_->has_speculation()) return finish();
  wal_->begin_sync();
  if (!idle || !finish_soon()) mailbox_.post(Finish{});
}

// Returns false if the disk takes longer than a client loop may be blocked. Then the stage's own
// thread takes over, and waits as long as necessary.
bool LogWriter::finish_soon() {
  if (under_way_ && quick()) return finish_within_patience();
  finish();
  return true;
}

bool LogWriter::finish_within_patience() {
  const Monotonic began = clock_.monotonic();
  const bool ended = wal_->sync_ends_within(kSyncPatience);
  note_wait(began);
  disk_keeps_waiting_.store(!ended, std::memory_order_relaxed);
  if (ended) finish();
  return ended;
}

void LogWriter::finish() {
  if (!under_way_) return;
  const Monotonic began = clock_.monotonic();
  // The applier shares this thread, so it could not notice that its transaction is overdue.
  if (applier_->has_speculation() && !wal_->sync_ends_within(kSyncPatience)) {
    applier_->abort_speculation();
  }
  const Result<storage::AppendOutcome> synced = wal_->sync();
  if (!synced) die("write-ahead log: {}", synced.error().message);
  if (*synced == storage::AppendOutcome::kDiskFull) {
    if (applier_->has_speculation()) applier_->abort_speculation();
    disk_keeps_waiting_.store(true, std::memory_order_relaxed);
    return block();
  }
  state_.log_blocked.store(false, std::memory_order_relaxed);
  note_wait(began);
  const UnderWay written = *std::exchange(under_way_, std::nullopt);
  disk_keeps_waiting_.store(false, std::memory_order_relaxed);
  account(written);
  raft_->post(RaftStage::Persisted{written.token, written.elapsed});
}

void LogWriter::finish_despite_full_disk() {
  for (finish(); under_way_; finish()) disk_.wait_for_room();
}

// While the reserve may make room, removals are not refused.
void LogWriter::block() {
  if (disk_.give_up_reserve()) return post_retry();
  state_.log_blocked.store(true);
}

// If the stage has not had to wait, the sync has ended at an unknown time while the applier worked.
void LogWriter::note_wait(Monotonic since) {
  constexpr std::chrono::microseconds kWaitMin{20};
  const Monotonic now = clock_.monotonic();
  if (now - since >= kWaitMin) under_way_->elapsed = now - under_way_->began;
}

void LogWriter::account(const UnderWay& written) {
  const int64_t elapsed = written.elapsed.count();
  const int64_t usual = usual_sync_ns_.load(std::memory_order_relaxed);
  usual_sync_ns_.store(usual + (elapsed - usual) / kAverageOver, std::memory_order_relaxed);
  if (elapsed >= state_.slow_event_ns.load(std::memory_order_relaxed)) {
    clients_.slow({kEventWalSync, clock_.wall_ms(), written.elapsed});
  }
  state_.sync_times.note(written.elapsed);
  state_.wal_syncs.fetch_add(1, std::memory_order_relaxed);
  state_.wal_appended_bytes.fetch_add(written.bytes, std::memory_order_relaxed);
  publish_size();
  disk_.wrote(written.bytes);
}

// A part of what an archive or a member lacks would be of no use to it, so all of that stays or
// goes.
void LogWriter::compact(raft::Index index) {
  struct Claim {
    uint64_t after = 0;
    uint64_t bytes_max = 0;
  };
  const uint64_t needed = state_.catch_up_index.load();
  const uint64_t room = state_.refuses_writes() ? 0 : state_.disk_free_bytes.load() / 2;
  // On a small disk, checkpoints follow each other so closely that even a quick archive is behind.
  const uint64_t spare = state_.short_of_disk() ? state_.disk_room_bytes.load() / 4 : room;
  std::array claims{
      Claim{state_.archived_index.load(), std::min(state_.archive_log_bytes.load(), spare)},
      Claim{needed != 0 ? needed - 1 : index.value(), state_.catch_up_log_bytes.load()}};
  if (claims[1].after < claims[0].after) std::swap(claims[0], claims[1]);
  for (const Claim& claim : claims) {
    if (claim.after >= index.value()) break;
    remove_segments(raft::Index(claim.after));
    if (wal_->bytes() <= std::min(claim.bytes_max, room)) {
      return state_.compaction_postponed.store(index.value());
    }
  }
  remove_segments(index);
  state_.compaction_postponed.store(0);
}

void LogWriter::remove_segments(raft::Index index) {
  Status compacted = wal_->compact(index);
  if (!compacted) die("write-ahead log: {}", compacted.error().message);
  publish_size();
}

// Writes that a full disk still holds back belong to the old log. They are no longer needed, and
// the hard state is in hard_state_.
void LogWriter::reset(raft::EntryId last) {
  if (hard_state_.term < last.term) hard_state_ = {last.term, raft::kNoNode, last.index};
  Status done = wal_->reset(last, hard_state_);
  if (!done) die("write-ahead log: {}", done.error().message);
  if (!unwritten_.empty()) {
    raft::WriteToken token = unwritten_.back().token;
    unwritten_.clear();
    state_.log_blocked.store(false);
    raft_->post(RaftStage::Persisted{token});
  }
  publish_size();
}

void LogWriter::publish_size() {
  state_.wal_bytes.store(wal_->bytes(), std::memory_order_relaxed);
  state_.wal_segments.store(wal_->segments(), std::memory_order_relaxed);
}

}  // namespace kvorum::replica
