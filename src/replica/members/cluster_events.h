// ClusterEvents: tells the operator about elections, stalls of the disk and changes of the members,
// with their reasons. A part that asks for a handover or a change logs its own reason. Owned by the
// raft stage.
#pragma once

#include "raft/core.h"

namespace kvorum::replica {

class ClusterEvents {
 public:
  explicit ClusterEvents(const raft::Core& core);

  // Call this after the core has taken ticks or messages.
  void look();
  // For each configuration entry.
  void committed(const raft::Entry& entry);

 private:
  void look_at_disk();
  void look_at_leadership();
  void tell_of_lost_leader() const;

  const raft::Core& core_;
  const raft::NodeId self_;
  // At the last look.
  raft::Role role_ = raft::Role::kFollower;
  raft::Term term_;
  raft::NodeId leader_;
  raft::NodeId transfer_target_;
  bool stalls_ = false;
  bool told_of_election_ = false;  // since there was a leader
  raft::Index known_committed_;    // at the start
};

}  // namespace kvorum::replica
