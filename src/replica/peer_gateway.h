// PeerGateway: how the raft stage reaches other nodes. The node implements it with the peer network
// and the snapshot transfer; simulations have their own implementation. Callable from any thread.
#pragma once

#include <string>
#include <vector>

#include "peer/messages.h"
#include "raft/core.h"
#include "replica/note.h"

namespace kvorum::replica {

class PeerGateway {
 public:
  virtual ~PeerGateway() = default;
  // The message may be lost, duplicated, or overtaken by others.
  virtual void send(raft::NodeId to, peer::Message message) = 0;
  void tell(raft::NodeId to, Note note) { send(to, peer::Request{0, std::move(note)}); }
  // The members to which this node needs links, itself included. Called whenever they have changed.
  virtual void members_changed(const std::vector<raft::Member>& members) = 0;
  // `peer` needs a snapshot that reaches `at_least`. The result is posted as
  // RaftStage::SnapshotSent.
  virtual void send_snapshot(const raft::Member& peer, raft::Index at_least) = 0;
  // This node executed its own removal from the cluster.
  virtual void removed() = 0;
  // Stores in the data folder why no node may run on it again, and returns when that is durable.
  virtual void forbid_restart(const std::string& /*why*/) {}
  // This node's state differs from the majority's; `how` says where. It must restart and get a
  // snapshot.
  virtual void diverged(std::string how) = 0;
  // A snapshot has replaced the wrong state, and the node must restart with it.
  virtual void rebuilt() = 0;
};

}  // namespace kvorum::replica
