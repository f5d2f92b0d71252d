// Writes: brings batches into the log. Those of this node's clients go to the leader, again if they
// may have been lost, and their clients get an error if they are not executed. A leader proposes
// its own batches and forwarded ones in the order of their proposers. Owned by the raft stage.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "replica/consensus/batch_order.h"
#include "replica/consensus/cluster_time.h"
#include "replica/consensus/group_commit.h"
#include "replica/consensus/large_work.h"
#include "replica/consensus/pending_batches.h"
#include "replica/consensus/stage_part.h"

namespace kvorum::replica {

class Writes : private ActingPart {
 public:
  // Nobody waits for these items of a proposed batch any more (PendingBatches::withdraw). `unsent`,
  // which may be empty, is called if they certainly have no effect.
  struct Withdraw {
    uint32_t loop = 0;
    uint64_t batch = 0;
    std::set<size_t> items;
    std::function<void()> unsent;
  };

  Writes(const StageContext& stage, uint64_t incarnation, const LargeWork& large,
         const ClusterTime& time)
      : ActingPart(stage), large_(large), time_(time), pending_batches_(self_, incarnation) {}

  bool has_pending() const { return !pending_batches_.empty(); }
  const BatchOrder& order() const { return order_; }
  // For a leader: whether it has applied all changes to the users that its log contains.
  bool has_applied_users(raft::Index applied) const {
    return order_.known() && applied >= users_changed_at_;
  }

  // These take effect at the next send().
  void add(BatchOrigin origin, std::string data, std::string spare);
  void announce_incarnation() { pending_batches_.announce(); }
  void withdraw(Withdraw items) { withdrawals_.push_back(std::move(items)); }
  // Proposes or forwards every batch whose turn has come. If they wait for a group commit instead,
  // returns when to call it again at the latest.
  std::optional<Monotonic> send();
  void set_sync(Monotonic average) { group_.set_sync(average); }

  // From other members. The batch must be executable.
  void forwarded(raft::NodeId from, peer::ForwardedBatch& batch);
  void refused_by(raft::NodeId from, const peer::BatchRefused& refused);

  void leader_changed();
  void linked(raft::NodeId peer);
  // Marks overdue batches as lost, and gives up those whose deadline has passed.
  void tick();
  // Answers every item of the batch with this error.
  void refuse(const BatchOrigin& origin, std::string_view error);
  // Called for each committed entry before it is executed. Returns who gets its replies.
  std::optional<BatchOrigin> origin_of(const raft::Entry& entry);
  // For an entry that is about to be logged (Applier::speculate). Nothing unless it is a brief
  // batch of this node's clients.
  std::optional<CommittedEntry> for_speculation(const raft::EntryPtr& entry);
  // Entries up to `last` were executed; `proposers` is what the state machine remembers.
  void executed(raft::EntryId last, std::vector<storage::Proposer> proposers);

 private:
  void propose_held();
  void send_pending_batches();
  Moment now() const { return {ticks_.now(), large_.patient_tick()}; }
  bool send_batch(const std::string& data, const PendingBatches::Copy& copy);
  bool take_forwarded(const command::BatchIdentity& identity, std::string data);
  bool may_propose(const std::string& data);
  bool waits_for_disk(uint64_t bytes);
  // Only after may_propose().
  void propose(std::string data, const command::BatchIdentity& identity);

  const LargeWork& large_;
  const ClusterTime& time_;

  PendingBatches pending_batches_;
  std::vector<Withdraw> withdrawals_;  // since the last send()
  BatchOrder order_;
  GroupCommit group_{GroupCommit::Writers::kGroups};
  raft::Index users_changed_at_;  // the newest such entry that this node has proposed in its term
  uint64_t applier_seen_tick_ =
      0;  // patient: when it last finished an entry, or nobody waited for it
  uint64_t drains_until_tick_ = 0;  // set when a batch waits for the disk
  uint64_t paused_until_tick_ = 0;  // set when the leader refuses a batch
};

}  // namespace kvorum::replica
