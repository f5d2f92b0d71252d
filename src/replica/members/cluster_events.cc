#include "replica/members/cluster_events.h"

#include <string>
#include <utility>

#include "base/logger.h"
#include "raft/configuration.h"

namespace kvorum::replica {

ClusterEvents::ClusterEvents(const raft::Core& core)
    : core_(core), self_(core.status().id), known_committed_(core.commit_index()) {}

void ClusterEvents::look() {
  look_at_disk();
  // A single node elects itself at every start.
  if (core_.configuration().members.size() > 1) look_at_leadership();
  role_ = core_.role();
  term_ = core_.term();
  leader_ = core_.leader();
  transfer_target_ = core_.transfer_target();
}

void ClusterEvents::look_at_disk() {
  const bool stalled = std::exchange(stalls_, core_.disk_stalls());
  if (stalls_ && !stalled) {
    log_warning("the disk stalls: a write to the log has taken longer than raft.disk_stall_ms");
  } else if (stalled && !stalls_) {
    log_info("the disk no longer stalls");
  }
}

void ClusterEvents::look_at_leadership() {
  const raft::NodeId leader = core_.leader();
  if (leader != leader_ || core_.term() != term_) {
    if (leader_ != raft::kNoNode) tell_of_lost_leader();
    if (leader == self_) {
      log_info("this node was elected leader in term {}", core_.term());
    } else if (leader != raft::kNoNode) {
      log_info("node {} is the leader in term {}", leader, core_.term());
    }
  } else if (const raft::NodeId target = core_.transfer_target(); target != transfer_target_) {
    if (target == raft::kNoNode) {
      log_warning("node {} did not take over in time: this node goes on leading", transfer_target_);
    } else if (stalls_) {
      log_warning("the disk of this leader stalls: handing over to node {}", target);
    }
  }
  if (leader != raft::kNoNode) {
    told_of_election_ = false;
  } else if (core_.role() != raft::Role::kFollower && !std::exchange(told_of_election_, true)) {
    log_info("there is no leader: this node runs for election");
  }
}

void ClusterEvents::tell_of_lost_leader() const {
  const bool same_term = core_.term() == term_;
  if (role_ != raft::Role::kLeader) {
    if (same_term) {
      log_warning("nothing was heard from the leader, node {}, for an election timeout", leader_);
    } else if (core_.role() == raft::Role::kCandidate) {
      log_info("the leader, node {}, hands over to this node", leader_);
    }
  } else if (!raft::is_voter(core_.configuration(), self_)) {
    log_info("this node no longer leads, because it is no longer a voter");
  } else if (same_term) {
    log_warning(
        "this node no longer leads, because no majority has answered for an election timeout");
  } else if (transfer_target_ != raft::kNoNode) {
    log_info("this node no longer leads, because it has handed over to node {}", transfer_target_);
  } else {
    log_warning("this node no longer leads, because another one has begun term {}", core_.term());
  }
}

void ClusterEvents::committed(const raft::Entry& entry) {
  raft::Configuration now;
  if (entry.id.index <= known_committed_ || !raft::decode(entry.data, now) || raft::is_joint(now)) {
    return;
  }
  std::string members;
  for (const raft::Member& member : now.members) {
    const char* kind = member.replica ? "replica" : "learner";
    if (raft::is_voter(now, member.id)) kind = "voter";
    members += fmt::format(", {} {} at {}", kind, member.id, member.peer_address);
  }
  log_info("the cluster has changed at index {}: feature level {}{}", entry.id.index, now.level,
           members);
}

}  // namespace kvorum::replica
