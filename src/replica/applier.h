// Applier: the stage that owns the store's write transaction. It executes committed entries in
// order, many in one transaction, publishes the applied index, and only then passes replies and
// events to the client loops. It also replaces the state with that of a snapshot.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/feature_level.h"
#include "base/mailbox.h"
#include "base/waker.h"
#include "command/executable.h"
#include "command/executor.h"
#include "replica/headroom.h"
#include "replica/members/term_history.h"
#include "replica/node_state.h"
#include "replica/stage_messages.h"
#include "storage/store/store.h"

namespace kvorum::replica {

class LogWriter;
class RaftStage;
class Snapshotter;

class Applier final : public Stage {
 public:
  Applier(storage::Store& store, const command::CommandTable& table, const Clock& clock,
          NodeState& state, ClientGateway& clients, Waker& waker,
          uint64_t part_weight_max = command::kPartWeightMax);

  void attach(RaftStage& raft, LogWriter& log_writer, Snapshotter& snapshotter);
  // Before the first entry is posted.
  void attach(command::AuditRecorder& audit) { executor_.set_audit(&audit); }
  // Likewise. See command::Keyspace::sort_bytes().
  void set_sort_bytes(uint64_t bytes) { executor_.set_sort_bytes(bytes); }
  // Likewise. The log ended with this entry at the start. Subscribers may have heard of it and of
  // those before it, so their messages and notifications are not sent again.
  void set_last_recovered(raft::EntryId last) { last_recovered_ = last; }
  // Likewise. The events of a round are abridged beyond this size; see command::EventBatch.
  void limit_events(size_t bytes) { event_bytes_max_ = std::min(event_bytes_max_, bytes); }
  // Likewise. `note` gets the last committed entry before any client can hear of that entry.
  void on_commit(std::function<void(raft::EntryId)> note) { note_commit_ = std::move(note); }
  // Likewise. See Headroom::pause_with().
  void pause_with(std::function<void()> pause) { headroom_.pause_with(std::move(pause)); }
  // Any thread. See Headroom::stop().
  void stop_waiting() { headroom_.stop(); }
  // Before the stage runs, or on its thread.
  TermHistory stored_terms();
  // Returns whether commands from another node could be executed here. Called from any thread.
  bool can_execute(std::string_view commands) const {
    return command::is_executable(table_, commands);
  }
  void post_apply(std::vector<CommittedEntry> entries);
  // Replaces the state machine's state with the snapshot, then tells the raft stage.
  void post_install(Snapshot snapshot, Completion done);
  // The same for a node whose log continues after the snapshot (see Divergence). The node then
  // restarts and executes the later entries.
  void post_rebuild(Snapshot snapshot, Completion done);

  // Speculative execution (applier_speculation.cc). Allow it before the first entry is posted, and
  // only if the store's views show nothing of an open transaction.
  void allow_speculation() { speculates_.store(true); }
  // For any thread, before the ticks end. Others may be waiting for the open transaction.
  void stop_speculating();
  // For the raft stage: this entry is likely to be committed next.
  void post_proposed(CommittedEntry proposed);
  // For the raft stage. An speculative execution that has lasted for a whole tick is rolled back.
  void tick();
  // For the thread that runs this stage. An entry that is taken back is executed as usual when its
  // turn comes.
  bool has_speculation() const { return speculation_.has_value(); }
  void abort_speculation();

  // Whether no entry is waiting to be executed.
  bool idle() const { return mailbox_.empty() && inbox_.empty(); }
  // Whether a client loop may execute the waiting entries: all are brief (BatchOrigin), and recent
  // ones took little time. Called from any thread.
  bool quick() const;

  bool drain() override;
  bool drain_briefly() override;

 private:
  using Chunk = std::span<CommittedEntry>;
  // What other threads learn about a committed transaction.
  struct Published {
    raft::Index index;
    UnixMillis stamp = 0;
    uint64_t revision = 0;
    int64_t etcd_revision = 0;
    uint64_t etcd_bytes = 0;
    uint64_t key_count = 0;
    uint64_t expiring_count = 0;
    UnixMillis first_deadline = 0;
    std::vector<storage::Proposer> proposers;
    storage::HistoryState history;
    FeatureLevel feature_level;
    uint64_t items_done = 0;
    uint64_t users_version = 0;
    std::optional<command::SpaceBudget> budget;
    command::Caches caches;
  };

  struct Install {
    Snapshot snapshot;
    Completion done;
    bool keeps_log = false;
  };
  struct Proposed {
    CommittedEntry entry;
  };
  struct Overdue {};  // the speculative execution
  using Message = std::variant<std::vector<CommittedEntry>, Install, Proposed, Overdue>;

  static bool is_brief(const Message& message);
  void post(Message message);
  void handle_inbox();
  void apply(std::vector<CommittedEntry>& entries);
  void skip(std::vector<CommittedEntry>& entries);
  void install(Install& request);
  size_t apply_some(Chunk entries);
  // The entries whose replies and events are handed out together.
  struct Round {
    uint64_t listeners = 0;  // KeyInterest::version() before anything was executed
    bool wants_events = false;
    bool replays = false;
    LiveEvents live;
  };
  Round begin_round(bool replays);
  void end_round(Round round, raft::EntryId last);
  void begin_check(const raft::Entry& entry);
  // The sizes before an attempt, so that it can be undone.
  struct Mark {
    size_t events = 0;
    size_t outcomes = 0;
    size_t slow = 0;
    command::ReplyBuffer::Mark begun;
  };
  Mark mark(const command::EventBatch& events) const;
  void take_back(const Mark& mark, command::EventBatch& events);
  // What one transaction has executed. attempt() returns nothing if it was rolled back.
  struct Attempt {
    size_t entries = 0;  // executed completely
    bool part = false;   // part of the next entry was executed as well
  };
  std::optional<Attempt> attempt(Chunk entries, Round& round);
  // Nothing: the transaction must be rolled back.
  std::optional<Attempt> execute_some(Chunk entries, storage::Transaction& transaction,
                                      Round& round, bool brief);
  bool commit(storage::Transaction& transaction, const Round& round, bool part);

  struct Speculation {
    CommittedEntry proposed;
    Round round;
    Mark before;
    storage::Transaction* transaction = nullptr;
  };
  bool may_speculate(const CommittedEntry& proposed);
  void speculate(CommittedEntry proposed);
  // Keeps the speculative execution if it is that of this entry, which is committed next.
  void settle_speculation(raft::EntryId committed);
  void clear_speculation();

  bool is_briefly_executed(const CommittedEntry& committed) const;
  bool is_recovered(const CommittedEntry& committed) const;
  bool needs_own_transaction(const CommittedEntry& committed) const;
  void show_up_to(raft::Index index);
  command::Executed execute(const CommittedEntry& committed, storage::Transaction& transaction,
                            command::EventBatch* events);
  void finish(CommittedEntry& committed);
  void note_pace(Monotonic elapsed);
  void note_slow(const CommittedEntry& committed);
  static Published published_of(storage::View& view);
  void publish(const Published& after);
  bool records_all() const;
  void hand_out(LiveEvents live);

  storage::Store& store_;
  const command::CommandTable& table_;
  const Clock& clock_;
  NodeState& state_;
  ClientGateway& clients_;
  RaftStage* raft_ = nullptr;
  LogWriter* log_writer_ = nullptr;
  Snapshotter* snapshotter_ = nullptr;
  std::unique_ptr<storage::Writer> writer_;
  command::Executor executor_;
  Headroom headroom_{state_, clock_};
  Mailbox<Message> mailbox_;
  Waker& waker_;
  std::vector<Message> inbox_;
  std::atomic<int> lengthy_{0};    // messages that are not brief, from before they are posted
  bool is_inbox_lengthy_ = false;  // so no client loop handles it
  std::atomic<int> installs_{0};   // from before they are posted
  std::vector<CommittedEntry> entries_;
  std::atomic<int> checks_{0};   // checks whose view is still open
  bool skipped_enough_ = false;  // see NodeState::rebuild_log_bytes
  raft::EntryId last_recovered_;
  size_t event_bytes_max_ = command::kEventBatchBytesMax;
  std::function<void(raft::EntryId)> note_commit_;
  std::atomic<bool> speculates_{false};
  std::optional<Speculation> speculation_;
  std::atomic<uint64_t> speculated_index_{0};  // of speculation_; 0: none
  uint64_t speculated_index_at_tick_ = 0;      // belongs to the raft stage
  raft::Index speculate_from_;  // after a rollback, speculative executions pause until this entry
  Published executed_;          // the state after the current transaction
  // Results of the current entries. They are kept only if the transaction commits.
  std::vector<std::pair<const BatchOrigin*, BatchOutcome>> outcomes_;
  BatchOutcome begun_;          // of the current entry, parts of which may already be committed
  Monotonic began_{0};          // when the current entry was started
  std::vector<SlowNote> slow_;  // of entries that no client loop of this node waits for
  // The time of the slowest recent entry. Each faster entry reduces it.
  std::atomic<int64_t> slowest_ns_{0};
};

}  // namespace kvorum::replica
