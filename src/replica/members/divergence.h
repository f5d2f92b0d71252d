// Divergence: rebuilds a node whose store is damaged, or differs from the majority's. Its log is
// right, so it stays a member and a voter. Only the state that it made from the log is replaced:
//
// 1. The leader accuses it (see StateCheck). A leader that is wrong itself hands over first. A
//    damaged node decides for itself, unless the leader says that it cannot help.
// 2. It restarts without serving clients, and asks the leader for a snapshot.
// 3. The snapshot replaces its state. It restarts again and executes the later entries of its log.
// Owned by the raft stage.
#pragma once

#include <string>

#include "replica/consensus/stage_part.h"

namespace kvorum::replica {

class Applier;

// The `how` of a damaged node.
inline constexpr std::string_view kOwnDamage = "its store is damaged";

class Divergence : private ActingPart {
 public:
  explicit Divergence(const StageContext& stage) : ActingPart(stage) { judge_leader(); }

  // If this is true, no other node may be given this node's state.
  bool has_wrong_state() const;

  // For the leader. `member` may be this node.
  void accuse(raft::NodeId member, std::string how);
  // Ignores notes about other things.
  //   note = "diverged" how       from the leader: your state differs
  //        | "rebuild" index      to the leader: I need a snapshot that reaches this index
  //        | "damaged" what       to the leader: I will soon need one
  //        | "unable" what        the answer to these two: my state is of no use either
  void heard(raft::NodeId from, const Note& note);
  void tick();
  // A leader that is being rebuilt hands over immediately, because all clients' writes wait for
  // that. It slows down once the other voters have handed back.
  void leader_changed();
  // For a while, no leader has had a state to give to this node.
  bool waits_in_vain() const { return ticks_.now() >= in_vain_from_tick_; }
  // Has the applier replace the state, and moves from both arguments. Returns false and leaves them
  // alone if the snapshot has another purpose, or if the log does not hold all that it contains.
  bool rebuild(Snapshot& snapshot, Completion& done, Applier& applier);

 private:
  void judge_leader();
  bool hand_over();

  std::string difference_;  // how this node's state differs from the majority's; empty: it does not
  uint64_t next_step_tick_ = 0;
  uint64_t serves_until_tick_ = 0;  // although it is damaged
  uint64_t unable_until_tick_ = 0;  // the leader counts as having no state to give
  uint64_t in_vain_from_tick_ = 0;
  size_t handovers_ = 0;      // since a leader had one
  raft::NodeId last_target_;  // of a handover
};

}  // namespace kvorum::replica
