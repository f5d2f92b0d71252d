// MemberLinks: follows the configurations in the log. It tells PeerGateway to which members this
// node needs links, and when this node was removed. Owned by the raft stage.
#pragma once

#include <vector>

#include "raft/core.h"
#include "replica/node_state.h"
#include "replica/peer_gateway.h"

namespace kvorum::replica {

class MemberLinks {
 public:
  MemberLinks(const raft::Core& core, NodeState& state, PeerGateway& peers);

  // Passes on what has changed. Ends the process if the cluster's feature level is too high.
  void update();
  // Called for each committed configuration, in order. The links are stale until the next update().
  void committed(const raft::Entry& entry);
  bool stale() const { return stale_; }
  // Whether the removal of this node was committed.
  bool removed() const { return removed_; }

 private:
  const raft::Core& core_;
  NodeState& state_;
  PeerGateway& peers_;
  const raft::NodeId self_;

  raft::Configuration known_configuration_;
  std::vector<raft::Member> committed_members_;
  bool stale_ = true;
  bool removed_ = false;
  bool member_;                     // in the newest committed configuration
  const raft::Index member_since_;  // index of the configuration that member_ started with
};

}  // namespace kvorum::replica
