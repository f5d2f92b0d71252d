#include "tests/sim/simulation.h"

#include <algorithm>
#include <array>

#include "base/feature_level.h"
#include "base/logger.h"
#include "server/commands/command_rows.h"
#include "tests/sim/cache/cache_clients.h"
#include "tests/sim/clients/resp_clients.h"
#include "tests/sim/cluster/connections.h"
#include "tests/sim/cluster/mutated_commands.h"
#include "tests/sim/etcd/clients.h"

namespace kvorum::sim {

using raft::NodeId;

namespace {

// Few, so that it often takes several entries to remove what is due, but enough to keep up with the
// keys that clients set.
constexpr uint64_t kExpireBatchMin = 4;
constexpr Time kFaultTime = 8 * kSecond;
constexpr Time kSettleTime = 2500 * kMillisecond;
constexpr Time kCalmTime = 500 * kMillisecond;
constexpr Time kAnswerTime = 4 * kSecond;
constexpr size_t kNodesMax = 9;
constexpr size_t kSitesTailBytes = 15'000;
constexpr std::array<uint64_t, 4> kTicksMs = {10, 10, 5, 20};
constexpr std::array<uint64_t, 4> kElectionTimeoutsMs = {100, 100, 200, 400};
constexpr std::array<uint64_t, 5> kBudgets = {0, 8 << 10, 32 << 10, 128 << 10, 64 << 20};

raft::Member member(NodeId id) {
  return {id, fmt::format("n{}:1", id), fmt::format("n{}:2", id)};
}

bool runs_etcd(const SimulationOptions& options) {
  if (options.hazards.etcd) return true;
  return options.mutation != Mutation::kNone &&
         std::ranges::find(kMutations, options.mutation, &MutationName::mutation)->needs_etcd;
}

// From a stream of its own, so that the runs without loops do not depend on it.
bool runs_client_loops(const SimulationOptions& options) {
  if (options.hazards.eviction || runs_etcd(options)) return true;
  if (options.mutation != Mutation::kNone) {
    return std::ranges::find(kMutations, options.mutation, &MutationName::mutation)->needs_loops;
  }
  uint64_t random = options.seed ^ 0x6c6f6f7073;
  return options.hazards.client_loops && splitmix64(random) % 2 == 0;
}

}  // namespace

void EtcdCounts::add(const EtcdCounts& other) {
  responses += other.responses;
  old_reads += other.old_reads;
  lease_ends += other.lease_ends;
  events += other.events;
  progress += other.progress;
  compacted_watches += other.compacted_watches;
}

void SimulationReport::add(const SimulationReport& other) {
  events += other.events;
  messages += other.messages;
  acknowledged += other.acknowledged;
  errors += other.errors;
  reads += other.reads;
  elections += other.elections;
  crashes += other.crashes;
  snapshots += other.snapshots;
  nodes += other.nodes;
  site_moves += other.site_moves;
  runs_with_loops += other.runs_with_loops;
  loop_replies += other.loop_replies;
  evictions += other.evictions;
  cache_hits += other.cache_hits;
  cache_changes_told += other.cache_changes_told;
  cache_losses += other.cache_losses;
  working.add(other.working);
  etcd.add(other.etcd);
}

Simulation::Simulation(const SimulationOptions& options)
    : options_(options), world_(options.seed, options.trace), judge_(world_) {
  set_log_level(options.trace ? LogLevel::kInfo : LogLevel::kOff);
  if (runs_client_loops(options)) {
    server::add_all_rows(table_);
    resp_clients_ = std::make_unique<RespClients>(*this);
  } else {
    add_commands(table_, options.mutation);
  }
  choose_options();
  network_ = std::make_unique<Network>(*this);
  machines_ = std::make_unique<Machines>(*this);
  writes_ = std::make_unique<Writes>(*this);
  reads_ = std::make_unique<Reads>(*this);
  faults_ = std::make_unique<Faults>(*this);
  incidents_ = std::make_unique<Incidents>(*this);
  watchers_ = std::make_unique<Watchers>(*this);
  if (options.hazards.eviction) cache_clients_ = std::make_unique<CacheClients>(*this);
  if (runs_etcd(options)) etcd_clients_ = std::make_unique<EtcdClients>(*this);
}

Simulation::~Simulation() = default;

void Simulation::choose_options() {
  raft::CoreOptions& core = member_options_.core;
  core.level_floor = kFeatureLevelFloor;
  core.election_timeout_ticks = 10;
  core.heartbeat_interval_ticks = 2;
  core.lease_ticks = 8;
  core.disk_stall_ticks = options_.mutation == Mutation::kIgnoreStall ? 0 : 50;
  core.append_bytes_max = world_.one_in(4) ? 1 : 2000;
  core.inflight_appends_max = 4;
  core.inflight_bytes_max = 6000;
  core.uncommitted_bytes_max = 100'000;
  core.tail_bytes_max = world_.chance(50) ? 2000 : 20'000;
  member_options_.catch_up_log_bytes = world_.chance(50) ? 2000 : 200'000;
  core.committed_bytes_max = 500;
  replica::RaftStageOptions& stage = member_options_.stage;
  stage.tick = std::chrono::milliseconds(10);
  stage.request_timeout = std::chrono::milliseconds(1500);
  stage.resend = std::chrono::milliseconds(300);
  stage.change_timeout = std::chrono::milliseconds(2000);
  stage.expire_batch_max = kExpireBatchMin;
  // No key has this prefix, so the checkers see whether the grace disturbs any other deadline.
  // etcd's leases get the grace too, and must still end within a run.
  stage.grace = std::chrono::seconds(runs_etcd(options_) ? EtcdLeases::kTtlSeconds : 10);
  stage.grace_prefixes = {"services/"};
  stage.history_bytes_max = world_.one_in(4) ? 0 : world_.chance(50) ? 2000 : 1 << 20;
  stage.history_age_max_ms = world_.one_in(4) ? 500 : 0;
  stage.check_interval = std::chrono::milliseconds(500);
  segment_bytes_ = world_.chance(50) ? 2000 : 20'000;
  // Either the maximum that the lease allows for, or a realistic value.
  drift_ppm_ = world_.chance(50) ? 50'000 : 100;
  unequal_ = options_.hazards.unequal_options && world_.chance(50);
  budget_random_ = ~options_.seed;
  has_working_sets_ = options_.mutation == Mutation::kNone &&
                      splitmix64(budget_random_) % 100 < options_.working_set_percent;
  uint64_t site_random = options_.seed;
  const bool has_sites = options_.hazards.sites && options_.mutation == Mutation::kNone &&
                         splitmix64(site_random) % 4 == 0;
  replicas_ = options_.replicas != 0 ? options_.replicas : has_sites ? 3 : 0;
  if (replicas_ == 0) return;
  // Enough for the entries of a round trip between the sites.
  core.eager_appends_max = 2;
  core.inflight_appends_max = 32;
  core.inflight_bytes_max = 60'000;
  core.tail_bytes_max += kSitesTailBytes;
}

std::optional<uint64_t> Simulation::draw_budget() {
  if (!has_working_sets_ || splitmix64(budget_random_) % 3 == 0) return std::nullopt;
  return kBudgets[splitmix64(budget_random_) % kBudgets.size()];
}

// Options may differ, as while an operator changes the configuration node by node. Only options
// that affect the results of the state machine are the same everywhere.
MemberOptions Simulation::draw_member_options(NodeId id) {
  MemberOptions options = member_options_;
  if (!unequal_) return options;
  const uint64_t choice =
      options_.hazards.changed_timeouts ? world_.random() : world_.seed() + 5 * id.value();
  const uint64_t tick_ms = kTicksMs[choice % kTicksMs.size()];
  const uint64_t election_ms =
      kElectionTimeoutsMs[faults_->shortens_timeouts() ? 0
                                                       : choice / 4 % kElectionTimeoutsMs.size()];
  options.stage.tick = std::chrono::milliseconds(tick_ms);
  options.core.tick_ms = static_cast<uint32_t>(tick_ms);
  options.core.disk_stall_ticks = options.core.disk_stall_ticks * 10 / options.core.tick_ms;
  options.core.election_timeout_ticks = static_cast<uint32_t>(election_ms / tick_ms);
  options.core.heartbeat_interval_ticks = static_cast<uint32_t>(20 / tick_ms);
  options.core.lease_ticks = static_cast<uint32_t>(election_ms * 8 / 10 / tick_ms);
  options.core.tail_bytes_max =
      2000 + world_.random(20'000) + (replicas_ != 0 ? kSitesTailBytes : 0);
  options.stage.expire_batch_max = kExpireBatchMin + world_.random(5);
  options.stage.hold_feature_level = world_.chance(30);
  options.stage.history_bytes_max = world_.random(20'000);
  options.stage.history_age_max_ms = world_.random(1000);
  return options;
}

uint64_t Simulation::draw_clock_rate() {
  return 1'000'000 - drift_ppm_ + world_.random(2 * drift_ppm_ + 1);
}

void Simulation::first_nodes() {
  if (replicas_ == 0 && options_.hazards.founding && world_.one_in(5)) {
    first_level_ = kFeatureLevelMax;
    return machines_->start_empty(world_.one_in(4) ? 5 : 3);
  }
  const uint64_t voters = world_.one_in(4) ? 1 : world_.one_in(4) ? 5 : 3;
  // The others are the majority that knows the correct time.
  if (options_.hazards.wrong_clocks && voters > 1 && replicas_ == 0)
    wrong_clock_ = NodeId(1 + world_.random(voters));
  raft::Configuration configuration;
  // Often the level rises while commands arrive, and sometimes from below the floor.
  if (!world_.one_in(8))
    configuration.level = world_.chance(50) ? kFeatureLevelFloor : kFeatureLevelMax;
  if (etcd_clients_) configuration.level = kFeatureLevelMax;
  for (uint64_t id = 1; id <= voters; ++id) {
    configuration.voters.emplace_back(id);
    configuration.members.push_back(member(NodeId(id)));
  }
  if (replicas_ != 0) sites_.begin(configuration, replicas_);
  first_level_ = configuration.level;
  for (uint64_t id = 1; id <= voters + replicas_; ++id) {
    nodes_.push_back(std::make_unique<Node>(*this, NodeId(id), configuration));
  }
  for (auto& node : nodes_) {
    node->start();
    schedule_clients(*node);
    schedule_checkpoints(*node);
  }
}

Node* Simulation::add_node() {
  return nodes_.size() < kNodesMax + replicas_ ? &start_node(std::nullopt) : nullptr;
}

Node& Simulation::start_node(const std::optional<raft::Member>& founder) {
  const NodeId id = next_id();
  // What an entry does depends on the level. A real node learns it from its first snapshot, but
  // here a cluster may begin with several members, which keep the log from its first entry.
  raft::Configuration first;
  first.level = first_level_;
  if (founder) {
    first.voters = {id};
    first.members = {*founder};
  }
  nodes_.push_back(std::make_unique<Node>(*this, id, first));
  Node& node = *nodes_.back();
  world_.trace("n{} comes", id);
  node.start();
  schedule_clients(node);
  schedule_checkpoints(node);
  return node;
}

Node* Simulation::find(NodeId id) {
  if (id.value() == 0 || id.value() > nodes_.size()) return nullptr;
  return nodes_[id.value() - 1].get();
}

std::vector<Node*> Simulation::running_nodes() {
  std::vector<Node*> running;
  for (auto& node : nodes_) {
    if (node->running()) running.push_back(node.get());
  }
  return running;
}

Node* Simulation::any_running_node() {
  std::vector<Node*> running = running_nodes();
  return running.empty() ? nullptr : running[world_.random(running.size())];
}

Node* Simulation::leader() {
  Node* found = nullptr;
  for (Node* node : running_nodes()) {
    if (!node->state().leader.load()) continue;
    if (found == nullptr || node->state().term.load() > found->state().term.load()) found = node;
  }
  return found;
}

raft::Configuration Simulation::configuration() {
  Node* node = leader();
  return node == nullptr ? raft::Configuration() : node->configuration();
}

bool Simulation::is_member(const Node& node) {
  const std::vector<raft::Member> members = configuration().members;
  return std::ranges::find(members, node.id(), &raft::Member::id) != members.end();
}

bool Simulation::is_healthy_member(const Node& node) {
  return !node.in_trouble() && is_member(node);
}

void Simulation::schedule_clients(Node& node) {
  // Many replicas share the load of a few.
  world_.after(world_.random(40 * kMillisecond * (1 + replicas_ / 8)), [this, &node] {
    if (!loaded_ || node.gone()) return;
    if (node.serves_clients()) node.when_awake(0, [&node] { node.connections().ask(); });
    schedule_clients(node);
  });
}

void Simulation::schedule_checkpoints(Node& node) {
  world_.after(world_.random(600 * kMillisecond), [this, &node] {
    if (node.gone()) return;
    // The log must reach back to the snapshot that will replace the state.
    if (node.serves_clients()) node.when_awake(0, [&node] { node.checkpoint({}); });
    schedule_checkpoints(node);
  });
}

SimulationReport Simulation::run() {
  try {
    return run_phases();
  } catch (const Violation&) {
    describe();
    throw;
  }
}

// For readers of a trace: the position of every node at its end.
void Simulation::describe() {
  for (const auto& node : nodes_) {
    if (!node->running()) {
      world_.trace("n{} does not run", node->id());
      continue;
    }
    const replica::NodeState& state = node->state();
    world_.trace("n{}: term {}, leader n{}, commit {}, applied {}, checkpoint {}, store {}{}{}",
                 node->id(), state.term.load(), state.leader_id.load(), state.commit_index.load(),
                 state.applied_index.load(), state.checkpoint_index.load(),
                 node->store().applied_state().applied.index,
                 state.log_blocked.load() ? ", log blocked" : "", node->paused() ? ", paused" : "");
    for (const storage::Proposer& own : node->store().applied_state().proposers) {
      world_.trace("  n{}: incarnation {}, sequence {}", own.node, own.incarnation, own.sequence);
    }
  }
}

SimulationReport Simulation::run_phases() {
  first_nodes();
  world_.run_until(world_.now() + 300 * kMillisecond);
  faults_->schedule();
  watchers_->start();
  if (resp_clients_) resp_clients_->start();
  if (cache_clients_) cache_clients_->start();
  if (etcd_clients_) etcd_clients_->start();
  world_.run_until(kFaultTime);
  end_faults();
  world_.run_until(world_.now() + kSettleTime);
  if (options_.liveness && leader() == nullptr) {
    world_.violated("no leader {} ms after all faults ended", kSettleTime / kMillisecond);
  }
  Time lasts = kCalmTime;
  if (options_.liveness) {
    writes_->expect_success();
    reads_->expect_success();
    if (resp_clients_) resp_clients_->expect_success();
    lasts += incidents_->begin();
  }
  world_.run_until(world_.now() + lasts);
  loaded_ = false;
  if (resp_clients_) resp_clients_->finish();
  if (cache_clients_) cache_clients_->finish();
  if (etcd_clients_) etcd_clients_->finish();
  world_.run_until(world_.now() + kAnswerTime);
  // A key may be expiring at this moment.
  for (int i = 0; i < 20 && !(members_stand_together() && watchers_->know_everything()); ++i) {
    world_.run_until(world_.now() + 50 * kMillisecond);
  }
  check_recovered();
  return report();
}

void Simulation::end_faults() {
  world_.trace("all faults end");
  faulty_ = false;
  writes_->lifetimes().faults_ended();
  network_->recover_from_faults();
  for (auto& node : nodes_) {
    node->recover_from_faults();
    node->start();
  }
}

bool Simulation::members_stand_together() {
  Node* chief = leader();
  if (chief == nullptr) return false;
  for (const raft::Member& member : chief->configuration().members) {
    Node* node = find(member.id);
    if (!node->running()) continue;
    if (node->store().applied_state().applied != chief->store().applied_state().applied) {
      return false;
    }
  }
  return true;
}

void Simulation::check_recovered() {
  Node* chief = leader();
  if (chief != nullptr && resp_clients_) resp_clients_->check_final_state(*chief);
  if (etcd_clients_) etcd_clients_->check_revisions();
  if (!options_.liveness) {
    if (chief != nullptr) writes_->check_final_state(*chief);
    return;
  }
  if (chief == nullptr) world_.violated("there is no leader in the end");
  for (Node* node : running_nodes()) {
    // Without a leader, the commands of a pipeline are refused one by one, which takes time.
    if (!is_member(*node)) continue;
    const std::string open = node->connections().unanswered();
    if (!open.empty()) world_.violated("not answered: {}", open);
  }
  for (const raft::Member& each : chief->configuration().members) {
    const NodeId id = each.id;
    Node* node = find(id);
    if (!node->running()) world_.violated("member n{} does not run", id);
    if (node->changes_open() > 0) world_.violated("n{} never ended a change", id);
    const storage::AppliedState state = node->store().applied_state();
    if (state.applied != chief->store().applied_state().applied) {
      world_.violated("n{} stands at {}, n{}, which leads, at {}", id, state.applied.index,
                      chief->id(), chief->store().applied_state().applied.index);
    }
    if (node->store().hash() != chief->store().hash()) {
      world_.violated("n{} and n{} differ in the end", id, chief->id());
    }
    writes_->check_final_state(*node);
  }
  watchers_->check_final_state();
  if (cache_clients_) cache_clients_->check_final_state();
  if (etcd_clients_) etcd_clients_->check_leases(*chief);
}

SimulationReport Simulation::report() {
  SimulationReport report;
  report.events = world_.events_run();
  report.messages = network_->messages();
  report.acknowledged = writes_->acknowledged();
  report.errors = writes_->errors();
  report.reads = reads_->served();
  report.elections = judge_.elections();
  report.crashes = crashes_;
  report.snapshots = network_->snapshots_installed();
  report.nodes = nodes_.size();
  report.site_moves = sites_.moves();
  report.runs_with_loops = resp_clients_ ? 1 : 0;
  report.loop_replies = resp_clients_ ? resp_clients_->replies() : 0;
  report.working = working_counts_;
  report.etcd = etcd_counts_;
  if (cache_clients_) cache_clients_->add_to(report);
  return report;
}

}  // namespace kvorum::sim
