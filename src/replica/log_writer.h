// LogWriter: the stage that owns the write-ahead log. Everything in its mailbox becomes one frame
// and one sync (group commit). While the disk syncs a frame, the applier executes entries on the
// same thread: earlier ones, or on a leader the first of that frame. A failed write or sync
// ends the process. A full disk holds writes back, and the node refuses new ones until there is
// room.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/mailbox.h"
#include "base/waker.h"
#include "raft/core.h"
#include "replica/disk_watch.h"
#include "replica/node_state.h"
#include "replica/stage_messages.h"
#include "storage/wal/wal.h"

namespace kvorum::replica {

class Applier;
class RaftStage;

class LogWriter final : public Stage {
 public:
  LogWriter(std::unique_ptr<storage::Wal> wal, raft::HardState hard_state, DiskWatch& disk,
            const Clock& clock, NodeState& state, ClientGateway& clients, Waker& waker);

  void attach(RaftStage& raft, Applier& applier);

  void post_persist(raft::PersistRequest request);
  // Entries up to `index` are in a checkpoint. Those that an archive or a member
  // lacks stay while there is room (NodeState::compaction_postponed).
  void post_compact(raft::Index index);
  // Starts the log again after `last`, which the store holds durably.
  void post_reset(raft::EntryId last);
  // Retries writes that a full disk held back.
  void post_retry();

  // Whether the waiting work would take less time than waking another thread: there is little to
  // write, and the disk was fast recently. In that case a client loop may run this stage. If the
  // disk suddenly becomes slow, the loop is blocked for at most kSyncPatience.
  bool quick() const;

  bool drain() override;

 private:
  struct Compact {
    raft::Index index;
  };
  struct Reset {
    raft::EntryId last;
  };
  struct Retry {};
  struct Finish {};  // the sync in progress
  using Message = std::variant<raft::PersistRequest, Compact, Reset, Retry, Finish>;

  // A write whose sync is in progress.
  struct UnderWay {
    raft::WriteToken token;
    size_t bytes = 0;
    Monotonic began{0};
    Monotonic elapsed{0};  // for so long, the disk is known to have worked on it
  };

  void write();
  bool finish_soon();
  bool finish_within_patience();
  void finish();
  void finish_despite_full_disk();
  void block();
  void note_wait(Monotonic since);
  void account(const UnderWay& written);
  void compact(raft::Index index);
  void remove_segments(raft::Index index);
  void reset(raft::EntryId last);
  void publish_size();

  std::unique_ptr<storage::Wal> wal_;
  DiskWatch& disk_;
  const Clock& clock_;
  NodeState& state_;
  ClientGateway& clients_;
  RaftStage* raft_ = nullptr;
  Applier* applier_ = nullptr;
  raft::HardState hard_state_;  // the newest one received
  Mailbox<Message> mailbox_;
  std::vector<Message> inbox_;
  std::vector<raft::PersistRequest> unwritten_;  // in order; empty unless the disk is full
  raft::Index compact_to_;
  std::vector<storage::WalBatch> batches_;
  std::optional<UnderWay> under_way_;
  // How long a write and its sync usually block this stage: a moving average.
  std::atomic<int64_t> usual_sync_ns_{0};
  std::atomic<bool> disk_keeps_waiting_{false};  // the current sync outlasts kSyncPatience
};

}  // namespace kvorum::replica
