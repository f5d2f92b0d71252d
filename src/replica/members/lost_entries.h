// LostEntries: notices a member that has committed entries which the cluster lacks, because a voter
// came back with an old copy of its data folder. Such a member stops with its data, and the others
// raise an alert. No snapshot replaces a member's state before the leader has ruled this out. Owned
// by the raft stage.
//
//   "committed" term entry_term entry_index first_stamp     the sender's CommitPoint, in its term
//   "committed?" "-"                                        asks for that note
//   "lost" entry_index                                      the leader lacks that entry
#pragma once

#include <map>
#include <set>
#include <utility>

#include "raft/core.h"
#include "replica/members/term_history.h"
#include "replica/node_state.h"
#include "replica/peer_gateway.h"

namespace kvorum::replica {

class LostEntries {
 public:
  LostEntries(const raft::Core& core, NodeState& state, PeerGateway& peers)
      : core_(core), state_(state), peers_(peers), recovered_(core.commit_index()) {}

  // The history of the store: at the start, and after a snapshot.
  void recall(TermHistory history) { history_ = std::move(history); }
  void committed(const raft::Entry& entry) { history_.advance(entry); }
  // Call this for a new link, and for a new leader.
  void report_to(raft::NodeId peer) { owed_.insert(peer); }
  // Call this after the committed entries were passed in.
  void send_reports();
  void tick();
  void heard(raft::NodeId from, const Note& note);
  // For a leader. If the answer is not known yet, it asks the member and returns false.
  bool may_replace_state_of(raft::NodeId member);

 private:
  struct Report {
    raft::Term term;
    CommitPoint point;
    bool is_open = true;  // this node has not committed that far
    bool is_lost = false;
  };

  void judge(raft::NodeId member, Report& report);

  const raft::Core& core_;
  NodeState& state_;
  PeerGateway& peers_;
  const raft::Index recovered_;  // the commit index at the start
  TermHistory history_;
  std::set<raft::NodeId> owed_;
  std::map<raft::NodeId, Report> reports_;
};

// Ends the process of `self`, which has a committed entry at `index` that its leader lacks.
[[noreturn]] void stop_with_lost_entry(PeerGateway& peers, raft::NodeId self, raft::Index index);

}  // namespace kvorum::replica
