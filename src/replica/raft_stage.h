// RaftStage: the consensus core as a stage. It drains its mailbox into the core and the parts
// around it (consensus/, members/), and then does what the core asks for. It decides the order in
// which the parts act. It never blocks, so whichever thread posts to it may run it (see
// InlineWaker).
#pragma once

#include <atomic>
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
#include "replica/consensus/cluster_time.h"
#include "replica/consensus/grace.h"
#include "replica/consensus/large_work.h"
#include "replica/consensus/leader_maintenance.h"
#include "replica/consensus/options.h"
#include "replica/consensus/read_requests.h"
#include "replica/consensus/stage_part.h"
#include "replica/consensus/status_publisher.h"
#include "replica/consensus/tail_notes.h"
#include "replica/consensus/ticks.h"
#include "replica/consensus/writes.h"
#include "replica/members/administration.h"
#include "replica/members/cluster_events.h"
#include "replica/members/disk_handover.h"
#include "replica/members/divergence.h"
#include "replica/members/incarnation_guard.h"
#include "replica/members/lack_of_room.h"
#include "replica/members/lost_entries.h"
#include "replica/members/member_links.h"
#include "replica/members/store_checks.h"
#include "replica/members/users_notes.h"
#include "replica/node_state.h"
#include "replica/peer_gateway.h"
#include "replica/stage_messages.h"

namespace kvorum::replica {

class Applier;
class LogReader;
class LogWriter;

class RaftStage final : public Stage {
 public:
  RaftStage(raft::Core core, const Incarnation& incarnation, RaftStageOptions options,
            const Clock& clock, NodeState& state, ClientGateway& clients, PeerGateway& peers,
            Waker& waker);

  const Clock& clock() const { return clock_; }

  void attach(LogWriter& log_writer, Applier& applier);
  // Without it, a member that falls behind during its snapshot gets another one.
  void attach(LogReader& log_reader) { log_reader_ = &log_reader; }
  // `set_alarm` posts AlarmRang at that time, in place of an earlier setting. Without it, the stage
  // makes no group commits.
  using SetAlarm = std::function<void(std::optional<Monotonic> time)>;
  void attach(SetAlarm set_alarm) { set_alarm_ = std::move(set_alarm); }
  // The proposers in the store at the start. Call this before the stage runs.
  void recall(std::span<const storage::Proposer> stored) { incarnations_.check_executed(stored); }
  // The same for its terms.
  void recall(TermHistory stored) { lost_entries_.recall(std::move(stored)); }

  // For any thread. See average_sync(); 0 without an alarm.
  Monotonic sync_time() const { return Monotonic(sync_ns_.load(std::memory_order_relaxed)); }

  // Messages. Any thread may post them.

  // A batch of this node's clients, to be proposed as one entry (command/batch.h).
  struct Propose {
    BatchOrigin origin;
    std::string data;
    std::string spare = {};  // set by post(); see PendingBatches::add
  };
  using Withdraw = Writes::Withdraw;
  // A client loop asks for a read point. With `lease`, the leader lease is sufficient for it.
  struct Read {
    uint32_t loop = 0;
    uint64_t context = 0;
    bool lease = false;
  };
  struct FromPeer {
    raft::NodeId from;
    peer::Message message;
    bool executable = true;  // set by post(): this version can execute the batches in it
  };
  // A piece of a large message has arrived.
  struct Receiving {};
  // The link to `peer` is new. Messages sent before may be lost.
  struct Linked {
    raft::NodeId peer;
  };
  // A change of the cluster (see Administration), requested by a client of this node.
  struct Change {
    AdminRequest request;
    AdminDone done;
    std::optional<uint64_t> users_version = {};  // see Administration::begin
  };
  // A client has logged in. Asks the leader at once whether this node is up to date.
  struct LoggedIn {};
  struct Persisted {
    raft::WriteToken token;
    std::optional<Monotonic> sync = {};  // how long the disk took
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
    bool is_busy = false;  // with a checkpoint, so there is no hash
  };
  struct SnapshotSent {
    raft::NodeId peer;
    raft::EntryId last;
    bool delivered = false;
    bool damaged = false;  // that is why it was not delivered
  };
  // See raft::Core::log_read().
  struct EntriesRead {
    raft::NodeId peer;
    raft::EntryId after;
    std::vector<raft::EntryPtr> entries;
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
    TermHistory terms = {};
  };
  struct NotInstalled {
    std::string why;
    Completion done;
  };
  // Time has passed. Posted by the owner of the tick timer; the stage asks its clock how much.
  struct Tick {};
  struct AlarmRang {};
  // Runs `look` with the core's status, on the thread that runs the stage.
  struct Inspect {
    std::function<void(const raft::CoreStatus&)> look;
  };
  // Runs `act` with the core.
  struct Act {
    std::function<void(raft::Core&)> act;
  };
  // RaftStageOptions changes the options while the node runs.
  using Message =
      std::variant<Propose, Read, Persisted, Applied, Checkpointed, Tick, Inspect, Act,
                   RaftStageOptions, FromPeer, Linked, Change, SnapshotSent, Install, Installed,
                   NotInstalled, Checked, Withdraw, Receiving, EntriesRead, LoggedIn, AlarmRang>;
  // Work that grows with the size of a batch is done here, before the stage gets the message. So it
  // only delays the caller.
  void post(Message message);

  bool drain() override;

 private:
  void handle(Propose& message);
  void handle(Withdraw& message);
  void handle(Read& message);
  void handle(Persisted& message);
  void handle(Applied& message);
  void handle(Checkpointed& message);
  void handle(Tick& message);
  void handle(AlarmRang& /*message*/) { alarm_.reset(); }
  void handle(Inspect& message);
  void handle(Act& message);
  void handle(RaftStageOptions& message);
  void handle(FromPeer& message);
  void handle(Receiving& message);
  void handle(Linked& message);
  void handle(Change& message);
  void handle(SnapshotSent& message);
  void handle(EntriesRead& message);
  void handle(Install& message);
  void handle(Installed& message);
  void handle(NotInstalled& message);
  void handle(Checked& message);
  void handle(LoggedIn& message);

  void from_peer(raft::NodeId from, raft::Envelope& envelope);
  void from_peer(raft::NodeId from, peer::ForwardedBatch& batch);
  void from_peer(raft::NodeId from, peer::BatchRefused& refused);
  // These go from the network to the client loops.
  static void from_peer(raft::NodeId /*from*/, peer::LoopMessage& /*message*/) {}
  void from_peer(raft::NodeId from, peer::Request& request);
  void from_peer(raft::NodeId from, peer::Answer& answer);
  void heard_note(raft::NodeId from, const Note& note);
  bool can_execute(const peer::Message& message) const;

  void set_options();
  void judge_patience();
  void follow_leader();
  void send_writes();
  void executed(raft::EntryId last, std::vector<storage::Proposer> proposers);
  void perform(raft::Ready ready);
  void send_snapshot(raft::NodeId peer);
  void apply(std::vector<raft::EntryPtr> entries);

  raft::Core core_;
  RaftStageOptions options_;
  const Clock& clock_;
  NodeState& state_;
  PeerGateway& peers_;
  LogWriter* log_writer_ = nullptr;
  LogReader* log_reader_ = nullptr;
  Applier* applier_ = nullptr;
  SetAlarm set_alarm_;
  std::optional<Monotonic> alarm_;
  std::atomic<int64_t> sync_ns_{0};
  Mailbox<Message> mailbox_;
  std::vector<Message> inbox_;

  Ticks ticks_;
  const StageContext context_;
  LargeWork large_;
  ClusterTime time_;
  Divergence divergence_;
  Administration administration_;
  DiskHandover disk_handover_;
  LackOfRoom lack_of_room_;
  MemberLinks links_;
  IncarnationGuard incarnations_;
  LostEntries lost_entries_{core_, state_, peers_};
  Writes writes_;
  Grace grace_;
  SpaceReports space_;
  UsersNotes users_;
  TailNotes tail_;
  LeaderMaintenance maintenance_;
  ReadPolls polls_;
  ReadRequests reads_;
  StatusPublisher status_;
  StoreChecks store_checks_;
  ClusterEvents events_{core_};

  // The leader, and its term, of which the parts were last told.
  raft::NodeId known_leader_;
  raft::Term known_term_;
  uint64_t patient_from_tick_ = 0;
  bool told_of_entries_ = false;  // logged that others send entries that can't be executed here
};

}  // namespace kvorum::replica
