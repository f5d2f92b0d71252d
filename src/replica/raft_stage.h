// RaftStage: the consensus core as a stage. It owns the core, the pending batches, and changes of
// the cluster. It stamps proposals, grants reads, and has due keys removed. It never blocks, so
// whichever thread posts to it may run it (see InlineWaker).
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/mailbox.h"
#include "base/waker.h"
#include "raft/core.h"
#include "replica/consensus/batch_order.h"
#include "replica/consensus/cluster_time.h"
#include "replica/consensus/pending_batches.h"
#include "replica/members/administration.h"
#include "replica/members/disk_handover.h"
#include "replica/members/known_incarnations.h"
#include "replica/node_state.h"
#include "replica/peer_gateway.h"
#include "replica/stage_messages.h"

namespace kvorum::replica {

class Applier;
class LogWriter;

struct RaftStageOptions {
  std::chrono::milliseconds tick{10};
  // How often a node that does not lead asks how current its state is.
  std::chrono::milliseconds freshness_interval{50};
  // How long a write waits for a leader before it is refused, and how long its result may stay
  // open.
  std::chrono::milliseconds request_timeout{5000};
  // A forwarded batch that is not executed within this time is sent again.
  std::chrono::milliseconds resend{1000};
  // How long a change of the cluster may take.
  std::chrono::milliseconds change_timeout{60'000};
  uint64_t expire_batch_max = 1000;    // due keys removed by one entry
  uint64_t value_bytes_max = 8 << 20;  // the limit in the stage's own entries
  // How much event history a leader has the state machine keep.
  uint64_t history_bytes_max = 0;
  uint64_t history_age_max_ms = 0;
  // Keeps the feature level from rising, so that an upgrade can be rolled back.
  bool hold_feature_level = false;
  // Learners become voters without an operator's command.
  bool promotes_learners = true;
  // How often members compare their states; 0: only on request.
  std::chrono::milliseconds check_interval{0};
};

class RaftStage final : public Stage {
 public:
  RaftStage(raft::Core core, Incarnation incarnation, RaftStageOptions options, const Clock& clock,
            NodeState& state, ClientGateway& clients, PeerGateway& peers, Waker& waker);

  void attach(LogWriter& log_writer, Applier& applier);

  // Messages. Any thread may post them.

  // A batch of this node's clients, to be proposed as one entry (command/batch.h).
  struct Propose {
    BatchOrigin origin;
    std::string data;
  };
  // Nobody waits for these items of a proposed batch any more (PendingBatches::withdraw). `unsent`,
  // which may be empty, is called if they certainly have no effect.
  struct Withdraw {
    uint32_t loop = 0;
    uint64_t batch = 0;
    std::set<size_t> items;
    std::function<void()> unsent;
  };
  // A client loop asks for a read point. With `lease`, the leader lease is sufficient for it.
  struct Read {
    uint32_t loop = 0;
    uint64_t context = 0;
    bool lease = false;
  };
  struct FromPeer {
    raft::NodeId from;
    peer::Message message;
  };
  // The link to `peer` is new. Messages sent before may be lost.
  struct Linked {
    raft::NodeId peer;
  };
  // A change of the cluster (see Administration), requested by a client of this node.
  struct Change {
    AdminRequest request;
    AdminDone done;
  };
  struct Persisted {
    raft::WriteToken token;
  };
  // Everything up to `last` was executed; `proposers` is what the state machine remembers of all
  // nodes' batches.
  struct Applied {
    raft::EntryId last;
    std::vector<storage::Proposer> proposers;
    storage::HistoryState history;
  };
  struct Checkpointed {
    raft::SnapshotMeta snapshot;
  };
  // The hash of this node's slice for the check at `index`, and where the next slice begins.
  struct Checked {
    raft::Index index;
    uint64_t hash = 0;
    std::string next;
  };
  struct SnapshotSent {
    raft::NodeId peer;
    raft::EntryId last;
    bool delivered = false;
  };
  // A complete snapshot is in a folder. It becomes this node's state if that is useful.
  struct Install {
    Snapshot snapshot;
    Completion done;
  };
  // The result of installing a snapshot.
  struct Installed {
    raft::SnapshotMeta snapshot;
    std::vector<storage::Proposer> proposers;
    Completion done;
  };
  struct NotInstalled {
    std::string why;
    Completion done;
  };
  // Time has passed. Posted by the owner of the tick timer; the stage asks its clock how much.
  struct Tick {};
  // Runs `look` with the core's status, on the thread that runs the stage.
  struct Inspect {
    std::function<void(const raft::CoreStatus&)> look;
  };
  // Runs `act` with the core.
  struct Act {
    std::function<void(raft::Core&)> act;
  };
  // RaftStageOptions changes the options while the node runs.
  using Message = std::variant<Propose, Read, Persisted, Applied, Checkpointed, Tick, Inspect, Act,
                               RaftStageOptions, FromPeer, Linked, Change, SnapshotSent, Install,
                               Installed, NotInstalled, Checked, Withdraw>;
  void post(Message message) { mailbox_.post(std::move(message)); }

  bool drain() override;

 private:
  struct PendingRead {
    uint64_t core_context = 0;
    std::optional<uint32_t> loop;  // empty: the stage itself asked, to know how current it is
    uint64_t context = 0;
    Monotonic asked{0};
  };

  void handle(Propose& message);
  void handle(Withdraw& message);
  void handle(Read& message);
  void handle(Persisted& message);
  void handle(Applied& message);
  void handle(Checkpointed& message);
  void handle(Tick& message);
  void handle(Inspect& message);
  void handle(Act& message);
  void handle(RaftStageOptions& message);
  void handle(FromPeer& message);
  void handle(Linked& message);
  void handle(Change& message);
  void handle(SnapshotSent& message);
  void handle(Install& message);
  void handle(Installed& message);
  void handle(NotInstalled& message);
  void handle(Checked& message);

  void from_peer(raft::NodeId from, raft::Envelope& envelope);
  void from_peer(raft::NodeId from, peer::ForwardedBatch& batch);
  void from_peer(raft::NodeId from, peer::BatchRefused& refused);
  void from_peer(raft::NodeId from, peer::PublishedMessage& message);
  void from_peer(raft::NodeId from, peer::Request& request);
  void from_peer(raft::NodeId from, peer::Answer& answer);
  void heard_note(raft::NodeId from, const std::vector<std::string>& note);
  void introduce(raft::NodeId peer);
  void heard_of_run(const IncarnationNote& note) const;
  bool can_execute(raft::NodeId from, const raft::Envelope& envelope);
  void refuse_forgotten_runs(const raft::Envelope& envelope) const;

  void advance_time();
  uint64_t ticks_of(std::chrono::milliseconds time) const;
  void follow_leader();
  void send_pending_batches();
  void look_after_pending_batches();
  void executed(raft::EntryId last, std::vector<storage::Proposer> proposers);
  void propose_held();
  Sent send_batch(const std::string& data);
  bool take_forwarded(const command::BatchIdentity& identity, std::string data);
  tl::expected<void, raft::ProposeError> propose(std::string data,
                                                 const command::BatchIdentity& identity);
  void set_options();
  void refuse(const BatchOrigin& origin, std::string_view error);
  void begin_to_lead();
  void propose_upkeep();
  void note_configuration();
  void note_membership(const raft::Entry& entry);
  void send_snapshot(raft::NodeId peer);

  // divergence.cc
  void accuse(raft::NodeId member, std::string how);
  void hear_of_divergence(raft::NodeId from, const AdminWords& note);
  void look_after_divergence();
  bool rebuild(Install& message);
  bool has_wrong_state() const;

  std::optional<BatchOrigin> origin_of(const raft::Entry& entry);
  bool has_due() const;
  void add_time(raft::Envelope& envelope);
  void take_time(const raft::Envelope& envelope);
  void perform(raft::Ready ready);
  void apply(std::vector<raft::EntryPtr> entries);
  void answer_read(uint64_t core_context, bool granted, raft::Index index);
  void ask_read_point(std::optional<uint32_t> loop, uint64_t context, bool lease);
  void look_after_freshness();
  void publish();

  raft::Core core_;
  RaftStageOptions options_;
  const Clock& clock_;
  NodeState& state_;
  ClientGateway& clients_;
  PeerGateway& peers_;
  LogWriter* log_writer_ = nullptr;
  Applier* applier_ = nullptr;
  Mailbox<Message> mailbox_;
  std::vector<Message> inbox_;

  const Monotonic started_;
  uint64_t ticks_ = 0;  // passed to the core so far
  KnownIncarnations incarnations_;
  PendingBatches pending_batches_;
  std::vector<Withdraw> withdrawals_;  // of this drain
  BatchOrder order_;
  ClusterTime time_;
  Administration administration_;
  DiskHandover disk_handover_;
  std::deque<PendingRead> pending_reads_;
  uint64_t last_read_context_ = 0;
  std::optional<raft::EntryId> upkeep_in_flight_;
  raft::Term led_term_;  // the newest term in which this node was ready to lead
  storage::HistoryState history_;
  raft::Index ready_at_;  // the commit index when this leader became ready; 0: not yet
  // The leader, and its term, to which the pending batches were last sent.
  raft::NodeId known_leader_;
  raft::Term known_term_;
  raft::Configuration known_configuration_;
  std::vector<raft::Member> committed_members_;
  bool links_stale_ = true;               // peers_ does not know the current members yet
  bool member_;                           // in the newest committed configuration
  const raft::Index member_since_;        // index of the configuration that member_ started with
  uint64_t hold_batches_until_tick_ = 0;  // set when the leader refuses a batch
  std::string divergence_;  // how this node's state differs from the majority's; empty: it does not
  uint64_t next_rebuild_step_tick_ = 0;
  bool told_of_entries_ = false;  // logged that others send entries that can't be executed here
  // The leader granted a read point that was requested at `asked`. Once `index` is applied here,
  // this node has everything that was committed at that moment.
  struct Freshness {
    raft::Index index;
    Monotonic asked{0};
  };
  std::optional<Freshness> freshness_;
  uint64_t freshness_asked_tick_ = 0;
};

}  // namespace kvorum::replica
