#include "tests/sim/cluster/node_loops.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"
#include "raft/configuration.h"
#include "server/channel/channel.h"
#include "server/client/loop_group.h"
#include "server/commands/command_rows.h"
#include "server/peer_services.h"
#include "server/topology/topology.h"
#include "tests/sim/cluster/loop_stepper.h"
#include "tests/sim/cluster/loop_tamper.h"
#include "tests/sim/etcd/port.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

namespace {

// Options that would evict the keys of other workloads. No other member agrees with them. Below
// level 12, one member's edit is enough, as it is at the first start after that level. It is also
// enough if that member is the only voter, which a move between sites can make it.
void add_stray_options(World& world, const Node& node, Config& config) {
  const uint64_t bytes = 100 + node.id().value();
  if (world.one_in(2)) config.cache.max_bytes = bytes;
  if (world.one_in(2)) config.cache.databases = {{0, {EvictionPolicy::kAllLru, bytes}}};
}

Config config_of_loops(Simulation& simulation, const Node& node) {
  World& world = simulation.world();
  Config config;
  config.server.protected_mode = false;  // pipes have no address
  config.server.request_timeout_ms =
      static_cast<uint32_t>(node.options().stage.request_timeout / std::chrono::milliseconds(1));
  // Limits that follow from it must not depend on the machine.
  config.storage.cache_bytes = uint64_t{1} << 30;
  // Then events are dropped, and blocked clients depend on the history or on the report of a gap.
  if (world.one_in(4)) config.watch.event_queue_size = 1;
  if (simulation.cache_clients() != nullptr && simulation.configuration().voters.size() >= 3 &&
      !simulation.sites().exist() && simulation.first_level().has_settings()) {
    add_stray_options(world, node, config);
  }
  return config;
}

}  // namespace

// Plays the part of epoll for one client loop.
class NodeLoops::Driver final : public LoopStepper {
 public:
  using LoopStepper::LoopStepper;

  void attach(server::ClientLoop& loop) {
    loop_ = &loop;
    loop.events().host(tamper_.emplace(simulation_, loop));
  }
  void add(std::shared_ptr<Pipe> pipe, const server::PortPolicy* port) {
    clients_.push_back({std::move(pipe), port});
    wake();
  }

 private:
  struct Client {
    std::shared_ptr<Pipe> pipe;
    const server::PortPolicy* port;
  };

  net::EventLoop& events() override { return loop_->events(); }

  void feed() override {
    for (const Client& client : clients_) {
      if (!client.pipe->accepted()) accept(client);
      client.pipe->feed(world_);
    }
  }

  void accept(const Client& client) {
    loop_->part<server::Users>().refresh();  // as drain() does before it accepts a socket
    server::Session& session = loop_->add_local(client.pipe, client.pipe->session_id());
    if (client.port != nullptr) {
      session.port = client.port;
      loop_->reset(session);
    }
    client.pipe->accept(*session.connection);
  }

  void pass_output() override {
    for (const Client& client : clients_) client.pipe->pass_output();
    std::erase_if(clients_, [](const Client& client) { return client.pipe->closed(); });
  }

  server::ClientLoop* loop_ = nullptr;
  std::optional<LoopTamper> tamper_;
  std::vector<Client> clients_;
};

// A link is up while its other end runs. As with a real one, nobody notices that it was cut.
class NodeLoops::Links final : public server::PeerServices {
 public:
  Links(Simulation& simulation, Node& node) : simulation_(simulation), node_(node) {}

  std::shared_ptr<const std::vector<raft::Member>> members() const override {
    return node_.members();
  }
  bool reaches(raft::NodeId member) const override {
    const Node* other = simulation_.find(member);
    return other != nullptr && other != &node_ && other->running() &&
           simulation_.machines().dials(node_.id(), member);
  }
  std::vector<raft::NodeId> reached_members(server::Audience audience) const override {
    const auto all = members();
    const raft::Member* self = raft::find_member(*all, node_.id());
    std::vector<raft::NodeId> reached;
    for (const raft::Member& member : *all) {
      const bool near =
          !member.replica || (self != nullptr && self->replica && self->site == member.site);
      if ((near || audience == server::Audience::kAll) && reaches(member.id)) {
        reached.push_back(member.id);
      }
    }
    return reached;
  }
  void send(raft::NodeId to, peer::Message message) override {
    simulation_.network().send(node_, to, std::move(message));
  }
  void send_later(raft::NodeId to, peer::Message message) override { send(to, std::move(message)); }

  void set_users_required(bool) override {}
  void note_users_known() override {}
  void post_add(std::string, replica::AdminDone) override { CHECK(false, "not simulated"); }
  void post_takeover(identity::TakeoverRequest, server::TakeoverDone) override {
    CHECK(false, "not simulated");
  }
  identity::Lineage lineage() const override { return {}; }
  std::vector<std::string> rivals() const override { return {}; }

 private:
  Simulation& simulation_;
  Node& node_;
};

// Like Node::make_loops. The values of the clients are too small for long reads.
NodeLoops::NodeLoops(Simulation& simulation, Node& node, replica::NodeState& state,
                     replica::Snapshotter& snapshotter)
    : settings_(config_of_loops(simulation, node)),
      identity_{node.id(), std::string(32, 'c'), std::string(40, 'e'), node.clock().wall_ms(),
                simulation.world().random()},
      links_(std::make_unique<Links>(simulation, node)),
      loops_(std::make_unique<server::LoopGroup>()) {
  history_table_.add(server::history_commands());
  long_reads_ =
      std::make_unique<server::LongReads>(node.store(), state, node.clock(), settings_, *loops_, 0);
  services_.reset(new server::NodeServices{node.clock(), state, simulation.table(), history_table_,
                                           settings_, node.store(), node.raft(), snapshotter,
                                           *links_, *loops_, *long_reads_, identity_,
                                           [](server::ShutdownMode) {}, server::FailedLogins(0)});
  auto topology = std::make_shared<server::Topology>();
  topology->self = node.id();
  services_->publish_topology(std::move(topology));
  const uint64_t count = 1 + simulation.world().random(kClientLoopsMax);
  for (uint32_t number = 0; number < count; ++number) {
    Driver& driver = *drivers_.emplace_back(std::make_unique<Driver>(simulation, node));
    driver.attach(loops_->add(*services_, &driver));
    driver.wake();
  }
  loops_->use_cluster_ids(identity_.run);
  if (simulation.etcd_clients() != nullptr) {
    etcd_port_ = std::make_unique<SimEtcdPort>(simulation, node, settings_);
    loops_->on_applied([this] { etcd_port_->on_applied(); });
  }
  loops_->start();
}

NodeLoops::~NodeLoops() = default;

replica::ClientGateway& NodeLoops::gateway() {
  return *loops_;
}

// Like Peers::peer_message.
bool NodeLoops::from_peer(raft::NodeId from, const peer::Message& message) {
  const auto* note = std::get_if<peer::LoopMessage>(&message);
  if (note == nullptr) return false;
  if (raft::find_member(*links_->members(), from) != nullptr) loops_->from_peer(from, *note);
  return true;
}

std::shared_ptr<Pipe> NodeLoops::connect(Pipe::Reader reader, const server::PortPolicy* port) {
  const uint64_t session_id = loops_->next_session_id();
  Driver& driver = *drivers_[loops_->loop_of(session_id).number()];
  auto pipe = std::make_shared<Pipe>(driver, session_id, std::move(reader));
  driver.add(pipe, port);
  return pipe;
}

}  // namespace kvorum::sim
