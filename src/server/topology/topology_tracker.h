// TopologyTracker: publishes this node's Topology, and reports its changes. The control thread
// decides when to look. The work is done in callbacks of the raft stage, which run one at a time.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "raft/core.h"
#include "server/node_services.h"
#include "server/topology/topology.h"

namespace kvorum::server {

class TopologyTracker {
 public:
  using Published = std::function<void(const Topology& before, const Topology& now)>;
  using OwnAddress = std::function<std::string()>;
  // `published` may be null. It is called after every look, also if nothing has changed.
  // `own_address` is null unless it replaces the client address that the configuration lists.
  TopologyTracker(NodeServices& node, Published published, OwnAddress own_address);

  // Call this at every tick, on the control thread.
  void look();

 private:
  void ask_leader();
  void update(const raft::CoreStatus& status);
  raft::NodeId heard_leader(const raft::CoreStatus& status);
  std::optional<raft::PeerStatus> progress_of(raft::NodeId id,
                                              const raft::CoreStatus& status) const;
  bool hands_over(raft::NodeId former_leader) const;
  void set_health(Topology::Member& member, const raft::CoreStatus& status, const Topology& before,
                  raft::NodeId leader) const;

  NodeServices& node_;
  const Published published_;
  const OwnAddress own_address_;
  const std::shared_ptr<const Config> config_;
  // Only Cluster clients, Consul's and `published_` need a follower to know the members' health.
  const bool asks_leader_;
  const std::chrono::milliseconds down_after_;
  std::atomic<bool> asking_{false};

  // Used by the control thread.
  uint64_t seen_leader_ = 0;
  Monotonic next_look_{0};

  // Used by the raft stage.
  raft::NodeId followed_;
  raft::NodeId last_leader_;  // also while there is none
  Monotonic heard_at_{0};
  std::string report_;  // from `followed_`, see report_on_members()
};

}  // namespace kvorum::server
