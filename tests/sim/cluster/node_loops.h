// NodeLoops: the real client loops of one incarnation of a node, with the services that they need.
// They have no threads: a LoopStepper runs each of them.
#pragma once

#include <memory>
#include <vector>

#include "config/runtime_settings.h"
#include "peer/messages.h"
#include "replica/stage_messages.h"
#include "server/node_services.h"
#include "server/session/port_policy.h"
#include "tests/sim/cluster/pipe.h"

namespace kvorum::sim {

class Node;
class SimEtcdPort;
class Simulation;

class NodeLoops {
 public:
  NodeLoops(Simulation& simulation, Node& node, replica::NodeState& state,
            replica::Snapshotter& snapshotter);
  ~NodeLoops();

  // For the stages.
  replica::ClientGateway& gateway();
  // Takes a message of another member if it is for the loops. False if it is for the raft stage.
  bool from_peer(raft::NodeId from, const peer::Message& message);
  // A new connection to the data port, or to a port with another policy.
  std::shared_ptr<Pipe> connect(Pipe::Reader reader, const server::PortPolicy* port = nullptr);
  // Only with the hazard `etcd`.
  SimEtcdPort& etcd_port() { return *etcd_port_; }

 private:
  class Driver;
  class Links;

  RuntimeSettings settings_;
  const server::NodeIdentity identity_;
  command::CommandTable history_table_;
  std::unique_ptr<Links> links_;
  std::vector<std::unique_ptr<Driver>> drivers_;
  std::unique_ptr<server::LongReads> long_reads_;
  std::unique_ptr<server::NodeServices> services_;
  std::unique_ptr<server::LoopGroup> loops_;  // the loops use all of the above
  std::unique_ptr<SimEtcdPort> etcd_port_;
};

}  // namespace kvorum::sim
