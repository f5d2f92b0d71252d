// UsersNotes: a leader tells all members its users version (command/acl/user_versions.h). So a
// member that is catching up knows when its own users are outdated. Owned by the raft stage.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "raft/core.h"
#include "replica/consensus/ticks.h"
#include "replica/node_state.h"
#include "replica/peer_gateway.h"

namespace kvorum::replica {

class UsersNotes {
 public:
  UsersNotes(const raft::Core& core, const Ticks& ticks, NodeState& state, PeerGateway& peers)
      : core_(core), ticks_(ticks), state_(state), peers_(peers) {}

  //   note = "users" version
  void heard(const Note& note);
  void linked(raft::NodeId member);
  // Called at the end of each round of the stage.
  void advance();

 private:
  void tell(raft::NodeId member, uint64_t version);

  const raft::Core& core_;
  const Ticks& ticks_;
  NodeState& state_;
  PeerGateway& peers_;
  uint64_t heard_ = 0;
  uint64_t told_ = 0;
  uint64_t repeat_tick_ = 0;
};

}  // namespace kvorum::replica
