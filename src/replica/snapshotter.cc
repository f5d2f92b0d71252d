#include "replica/snapshotter.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "replica/log_writer.h"
#include "replica/raft_stage.h"
#include "replica/state_hash.h"

namespace kvorum::replica {

namespace {

constexpr size_t kMailboxBytesMax = 1 << 20;
// Checkpoints wait for a compaction, and so does the end of the node.
constexpr std::chrono::seconds kCompactionMax{10};

void report(const Completion& done, const Status& status) {
  if (done) done(status);
}

}  // namespace

Snapshotter::Snapshotter(storage::Store& store, const Clock& clock, NodeState& state,
                         ClientGateway& clients, Waker& waker)
    : store_(store),
      clock_(clock),
      state_(state),
      clients_(clients),
      mailbox_(kMailboxBytesMax, waker) {}

void Snapshotter::attach(RaftStage& raft, LogWriter& log_writer) {
  raft_ = &raft;
  log_writer_ = &log_writer;
}

void Snapshotter::post_checkpoint(Completion done) {
  mailbox_.post(Checkpoint{std::move(done)});
}

void Snapshotter::post_compaction(std::function<void(bool more)> done) {
  mailbox_.post(Compaction{std::move(done)});
}

void Snapshotter::post_stream(raft::Index at_least, StreamReady ready) {
  mailbox_.post(Stream{at_least, std::move(ready)});
}

// The reader arrives here with its view open. From then on, only this thread uses it.
void Snapshotter::check(const Check& request) {
  HashedSlice slice = hash_slice(*request.view, request.from, request.bytes_max);
  const bool whole = request.reader->consistent();
  request.reader->end();
  request.ended();
  // If the engine ran short of cache and gave up the view, there is no result for that index.
  if (whole) raft_->post(RaftStage::Checked{request.index, slice.hash, std::move(slice.next)});
}

bool Snapshotter::handle_alone(const Message& message) {
  if (const auto* request = std::get_if<Check>(&message)) {
    check(*request);
    return true;
  }
  if (const auto* request = std::get_if<Compaction>(&message)) {
    busy_.store(true, std::memory_order_relaxed);
    request->done(store_.compact(kCompactionMax));
    busy_.store(false, std::memory_order_relaxed);
    return true;
  }
  return false;
}

bool Snapshotter::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  // On a full disk a compaction may wait for the room that a checkpoint makes, so it goes second.
  const bool has_checkpoint = std::ranges::any_of(
      inbox_, [](const Message& message) { return std::holds_alternative<Checkpoint>(message); });
  std::erase_if(inbox_, [this, has_checkpoint](const Message& message) {
    const auto* compaction = std::get_if<Compaction>(&message);
    if (compaction == nullptr || !has_checkpoint) return handle_alone(message);
    post_compaction(compaction->done);
    return true;
  });
  if (inbox_.empty()) return true;
  busy_.store(true, std::memory_order_relaxed);
  Status taken = checkpoint();
  for (Message& message : inbox_) {
    if (auto* request = std::get_if<Checkpoint>(&message)) {
      report(request->done, taken);
    } else if (auto* request = std::get_if<Stream>(&message)) {
      if (taken) {
        request->ready(open_stream(request->at_least));
      } else {
        request->ready(tl::unexpected(taken.error()));
      }
    }
  }
  inbox_.clear();
  busy_.store(false, std::memory_order_relaxed);
  return true;
}

Result<SnapshotSource> Snapshotter::open_stream(raft::Index at_least) {
  Result<std::unique_ptr<storage::BackupSource>> files = store_.open_backup();
  if (!files) return tl::unexpected(files.error());
  const storage::AppliedState& state = (*files)->applied_state();
  if (state.applied.index < at_least) {
    return fail("the checkpoint ends at index {}, {} is needed", state.applied.index, at_least);
  }
  raft::SnapshotMeta meta{state.applied, state.stamp, *state.configuration};
  return SnapshotSource{std::move(*files), std::move(meta)};
}

Status Snapshotter::checkpoint() {
  state_.checkpoint_running.store(true, std::memory_order_relaxed);
  const Monotonic began = clock_.monotonic();
  Result<storage::AppliedState> contained = store_.checkpoint();
  const Monotonic elapsed = clock_.monotonic() - began;
  if (elapsed.count() >= state_.slow_event_ns.load(std::memory_order_relaxed)) {
    clients_.slow({kEventCheckpoint, clock_.wall_ms(), elapsed});
  }
  state_.checkpoint_running.store(false, std::memory_order_relaxed);
  if (!contained) return tl::unexpected(contained.error());
  state_.checkpoint_index.store(contained->applied.index.value(), std::memory_order_relaxed);
  state_.checkpoint_unix_s.store(clock_.wall_ms() / 1000, std::memory_order_relaxed);
  state_.checkpoints.fetch_add(1, std::memory_order_relaxed);
  raft_->post(
      RaftStage::Checkpointed{{contained->applied, contained->stamp, *contained->configuration}});
  log_writer_->post_compact(contained->applied.index);
  return ok();
}

}  // namespace kvorum::replica
