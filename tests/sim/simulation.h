// Simulation: a cluster of simulated nodes, its clients and its faults, all determined by one seed.
// Checks safety during the faults, then liveness after them.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/feature_level.h"
#include "command/table.h"
#include "raft/core.h"
#include "replica/raft_stage.h"
#include "tests/sim/clients/reads.h"
#include "tests/sim/clients/watchers.h"
#include "tests/sim/clients/writes.h"
#include "tests/sim/cluster/machines.h"
#include "tests/sim/cluster/mutation.h"
#include "tests/sim/cluster/network.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/faults.h"
#include "tests/sim/incidents.h"
#include "tests/sim/judge.h"
#include "tests/sim/sites.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class CacheClients;
class EtcdClients;
class RespClients;

// Faults besides losses, crashes and slowness.
struct Hazards {
  bool rollbacks = true;        // transactions of the store fail at any step
  bool wrong_clocks = true;     // the wall clock of one node is wrong by days
  bool unequal_options = true;  // members with different timeouts, ticks and limits
  bool hanging_disks = true;
  bool low_disks = true;     // no room for writes or checkpoints
  bool old_folders = true;   // a data folder is replaced with an old copy
  bool founding = true;      // the cluster begins as empty machines with one list
  bool wiped_disks = true;   // the machine of a member comes back empty
  bool moves = true;         // members restart at new or swapped addresses
  bool wrong_states = true;  // the state of a member becomes wrong
  bool scripts = true;       // clients run scripts, and some exceed their limits
  bool sites = true;         // replicas at a distant site, and moves of the voters
  // A member restarts with another election timeout.
  bool changed_timeouts = true;
  // In half of the seeds, the nodes also run real client loops.
  bool client_loops = true;
  // A database is a cache; implies client loops. Off, so that the recorded seeds keep their course.
  bool eviction = false;
  // Clients use etcd's API; implies client loops. Off for the same reason.
  bool etcd = false;
};

struct SimulationOptions {
  uint64_t seed = 0;
  Mutation mutation = Mutation::kNone;
  bool trace = false;
  bool liveness = true;  // false: check only safety
  Hazards hazards;
  // The share of seeds in which members have working sets. Runs with a mutation have none.
  uint64_t working_set_percent = 20;
  // 0: three in a quarter of the seeds. Runs with a mutation have none.
  uint64_t replicas = 0;
};

// What the model of etcd has confirmed.
struct EtcdCounts {
  uint64_t responses = 0;
  uint64_t old_reads = 0;
  uint64_t lease_ends = 0;  // that removed keys
  uint64_t events = 0;
  uint64_t progress = 0;
  uint64_t compacted_watches = 0;

  void add(const EtcdCounts& other);
};

struct SimulationReport {
  uint64_t events = 0;
  uint64_t messages = 0;
  uint64_t acknowledged = 0;  // write batches
  uint64_t errors = 0;
  uint64_t reads = 0;
  uint64_t elections = 0;
  uint64_t crashes = 0;
  uint64_t snapshots = 0;
  uint64_t nodes = 0;
  uint64_t site_moves = 0;
  uint64_t runs_with_loops = 0;
  uint64_t loop_replies = 0;
  uint64_t evictions = 0;
  uint64_t cache_hits = 0;
  uint64_t cache_changes_told = 0;  // to watchers
  uint64_t cache_losses = 0;        // `lost` marks
  WorkingCounts working;
  EtcdCounts etcd;

  void add(const SimulationReport& other);
};

class Simulation {
 public:
  explicit Simulation(const SimulationOptions& options);
  ~Simulation();
  // Throws Violation.
  SimulationReport run();

  // For the parts of the simulation.
  World& world() { return world_; }
  Judge& judge() { return judge_; }
  Network& network() { return *network_; }
  Machines& machines() { return *machines_; }
  Sites& sites() { return sites_; }
  Writes& writes() { return *writes_; }
  Reads& reads() { return *reads_; }
  bool has_client_loops() const { return resp_clients_ != nullptr; }
  RespClients& resp_clients() { return *resp_clients_; }
  // Null without the hazard `eviction`.
  CacheClients* cache_clients() { return cache_clients_.get(); }
  // Null without the hazard `etcd`.
  EtcdClients* etcd_clients() { return etcd_clients_.get(); }
  EtcdCounts& etcd_counts() { return etcd_counts_; }
  Mutation mutation() const { return options_.mutation; }
  const command::CommandTable& table() const { return table_; }
  const std::map<std::string, Image>& snapshots() const { return network_->snapshots(); }
  const Hazards& hazards() const { return options_.hazards; }
  // Options for the next start of a node.
  MemberOptions draw_member_options(raft::NodeId id);
  // The budget of its working set; none: it has a MemoryStore.
  std::optional<uint64_t> draw_budget();
  WorkingCounts& working_counts() { return working_counts_; }
  bool has_wrong_clock(raft::NodeId id) const { return id == wrong_clock_; }
  uint64_t segment_bytes() const { return segment_bytes_; }
  // How many microseconds pass on a node's clock per second, within the limit of drift.
  uint64_t draw_clock_rate();
  uint64_t drift_ppm() const { return drift_ppm_; }
  bool faulty() const { return faulty_; }
  void note_crash() { ++crashes_; }

  Node* find(raft::NodeId id);
  std::vector<Node*> running_nodes();
  Node* any_running_node();
  // The leader of the highest term; null if there is none.
  Node* leader();
  // The leader's configuration; empty if there is no leader.
  raft::Configuration configuration();
  FeatureLevel first_level() const { return first_level_; }
  bool is_member(const Node& node);
  // True for a member that must serve its clients, because no incident prevents it.
  bool is_healthy_member(const Node& node);
  // Adds a node with an empty store and log. Null if there are enough nodes.
  Node* add_node();
  raft::NodeId next_id() const { return raft::NodeId(nodes_.size() + 1); }
  // Starts the node with next_id(), which founds the cluster as `founder` or has yet to join.
  Node& start_node(const std::optional<raft::Member>& founder);

 private:
  SimulationReport run_phases();
  void describe();
  void choose_options();
  void first_nodes();
  void schedule_clients(Node& node);
  void schedule_checkpoints(Node& node);
  void end_faults();
  bool members_stand_together();
  void check_recovered();
  SimulationReport report();

  const SimulationOptions options_;
  World world_;
  Judge judge_;
  Sites sites_{*this};
  uint64_t replicas_ = 0;  // at the beginning
  command::CommandTable table_;
  MemberOptions member_options_;
  uint64_t drift_ppm_ = 0;
  bool unequal_ = false;
  raft::NodeId wrong_clock_;
  FeatureLevel first_level_;
  uint64_t segment_bytes_ = 0;
  bool faulty_ = true;
  bool loaded_ = true;
  uint64_t crashes_ = 0;
  uint64_t budget_random_ = 0;  // a stream of its own, so that other runs do not depend on it
  bool has_working_sets_ = false;
  WorkingCounts working_counts_;
  EtcdCounts etcd_counts_;
  std::unique_ptr<Watchers> watchers_;  // must outlive the nodes, which report to them
  std::vector<std::unique_ptr<Node>> nodes_;
  std::unique_ptr<Network> network_;
  std::unique_ptr<Machines> machines_;
  std::unique_ptr<Writes> writes_;
  std::unique_ptr<Reads> reads_;
  std::unique_ptr<RespClients> resp_clients_;  // null without client loops
  std::unique_ptr<CacheClients> cache_clients_;
  std::unique_ptr<EtcdClients> etcd_clients_;
  std::unique_ptr<Faults> faults_;
  std::unique_ptr<Incidents> incidents_;
};

}  // namespace kvorum::sim
