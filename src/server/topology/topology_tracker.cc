#include "server/topology/topology_tracker.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "base/parse_number.h"
#include "raft/configuration.h"
#include "replica/members/membership.h"
#include "replica/raft_stage.h"
#include "server/peer_services.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::milliseconds kTopologyPeriod{100};
constexpr uint64_t kElectionTimeoutsUntilDown = 3;

// A copied redis.conf makes several members announce one address, so clients could not follow a
// fail-over. Each gets the host of its peer address instead, and a port at the same distance from
// its peer port as this node's. False if there are no such members.
bool tell_copies_apart(Topology& topology, const raft::Configuration& cluster,
                       const Config& config) {
  if (!config.raft.advertise_client.empty() ||
      (announced_host(config).empty() && announced_port(config) == 0)) {
    return false;
  }
  const auto peer_address = [&cluster](raft::NodeId id) {
    const raft::Member* member = raft::find_member(cluster.members, id);
    return net::parse_address(member != nullptr ? member->peer_address : "");
  };
  const Result<net::Address> own = peer_address(topology.self);
  const uint16_t own_port = config.server.port != 0 ? config.server.port : config.tls.port;
  std::vector<std::string> announced;
  for (const Topology::Member& member : topology.members) announced.push_back(member.client.text());
  bool found = false;
  for (Topology::Member& member : topology.members) {
    const Result<net::Address> peer = peer_address(member.id);
    if (!own || !peer || std::ranges::count(announced, member.client.text()) == 1) continue;
    member.client = {peer->host, static_cast<uint16_t>(peer->port - own->port + own_port), {}};
    found = true;
  }
  return found;
}

}  // namespace

TopologyTracker::TopologyTracker(NodeServices& node, Published published, OwnAddress own_address)
    : node_(node),
      published_(std::move(published)),
      own_address_(std::move(own_address)),
      config_(node.settings.snapshot()),
      asks_leader_(published_ != nullptr || config_->server.mode == ServerMode::kCluster ||
                   config_->consul.port != 0),
      down_after_(std::max(std::chrono::milliseconds(1000),
                           std::chrono::milliseconds(kElectionTimeoutsUntilDown *
                                                     config_->raft.election_timeout_ms))) {
  auto first = std::make_shared<Topology>();
  first->self = node.identity.node;
  node.publish_topology(std::move(first));
}

void TopologyTracker::look() {
  const uint64_t leader = node_.state.leader_id.load();
  const Monotonic now = node_.clock.monotonic();
  if (std::exchange(seen_leader_, leader) == leader && now < next_look_) return;
  next_look_ = now + kTopologyPeriod;
  node_.raft.post(
      replica::RaftStage::Inspect{[this](const raft::CoreStatus& status) { update(status); }});
  if (asks_leader_ && leader != 0 && !node_.state.leader.load()) ask_leader();
}

void TopologyTracker::ask_leader() {
  if (asking_.exchange(true)) return;
  const auto answered = [this](bool described, const std::string& report) {
    if (described) {
      report_ = report;
      heard_at_ = node_.clock.monotonic();
    }
    asking_.store(false);
  };
  node_.raft.post(replica::RaftStage::Change{replica::DescribeMembers{}, answered});
}

void TopologyTracker::update(const raft::CoreStatus& status) {
  const std::shared_ptr<const Topology> before = node_.topology();
  auto now = std::make_shared<Topology>();
  now->self = status.id;
  now->leader = heard_leader(status);
  if (now->leader != raft::kNoNode) last_leader_ = now->leader;
  now->term = status.hard_state.term.value();
  now->quorum = status.configuration.voters.size() / 2 + 1;
  for (const raft::Member& configured : status.configuration.members) {
    const bool is_replaced = configured.id == status.id && own_address_;
    const Result<net::Address> client =
        net::parse_address(is_replaced ? own_address_() : configured.client_address);
    if (!client || client->is_unix()) continue;
    Topology::Member& member = now->members.emplace_back();
    member.id = configured.id;
    member.name = member_name(node_.identity.cluster, member.id);
    member.client = *client;
    member.voter = raft::is_voter(status.configuration, member.id);
    member.nearby = configured.site == config_->node.site || member.id == status.id;
    member.distant = configured.replica && !member.nearby;
    set_health(member, status, *before, now->leader);
  }
  if (tell_copies_apart(*now, status.configuration, *config_) &&
      before->members.size() != now->members.size()) {
    log_warning(
        "several members announce the same address, so clients are told other ones: give each "
        "member its own replica-announce-* or cluster-announce-* options, or remove them");
  }
  // First, so that a client that reacts to a message finds the new state.
  node_.publish_topology(now);
  if (published_) published_(*before, *now);
}

// A learner starts no election, so its core may remember a leader that is long gone.
raft::NodeId TopologyTracker::heard_leader(const raft::CoreStatus& status) {
  const Monotonic now = node_.clock.monotonic();
  if (std::exchange(followed_, status.leader) != status.leader) {
    heard_at_ = now;
    report_.clear();
  }
  if (!asks_leader_ || raft::is_voter(status.configuration, status.id)) return status.leader;
  heard_at_ = std::max(heard_at_, Monotonic(node_.state.up_to_date_ns.load()));
  return now - heard_at_ > down_after_ ? raft::kNoNode : status.leader;
}

std::optional<raft::PeerStatus> TopologyTracker::progress_of(raft::NodeId id,
                                                             const raft::CoreStatus& status) const {
  const auto own = std::ranges::find(status.progress, id, &raft::PeerStatus::id);
  if (own != status.progress.end()) return *own;
  std::optional<uint64_t> match;
  std::optional<uint32_t> ticks;
  for (const auto& [name, value] : replica::facts_about(id, report_)) {
    if (name == "match_index") match = parse_number<uint64_t>(value);
    if (name == "last_contact_ticks") ticks = parse_number<uint32_t>(value);
  }
  if (!match || !ticks) return std::nullopt;
  raft::PeerStatus reported;
  reported.match = raft::Index(*match);
  reported.ticks_since_contact = *ticks;
  return reported;
}

// There is no leader for a moment during a transfer too. Clients that are told that the former one
// is down close their connections, and some repeat their unanswered writes.
bool TopologyTracker::hands_over(raft::NodeId former_leader) const {
  const Monotonic silent = node_.clock.monotonic() - Monotonic(node_.state.up_to_date_ns.load());
  return node_.peers.reaches(former_leader) &&
         silent < std::chrono::milliseconds(config_->raft.election_timeout_ms) * 3 / 4;
}

// A member keeps its state until there is news. A new leader has heard from nobody yet.
void TopologyTracker::set_health(Topology::Member& member, const raft::CoreStatus& status,
                                 const Topology& before, raft::NodeId leader) const {
  if (member.id == status.id) {
    member.offset = status.applied.value();
    return;
  }
  if (member.id == leader) {
    member.offset = status.hard_state.commit.value();
    return;
  }
  if (const Topology::Member* was = before.find(member.id)) {
    const bool has_left = member.id == last_leader_ && leader == raft::kNoNode;
    member.down = was->down || (has_left && !hands_over(member.id));
    member.offset = was->offset;
  }
  const std::optional<raft::PeerStatus> progress = progress_of(member.id, status);
  if (!progress || leader == raft::kNoNode) return;
  member.silent_ms = progress->ticks_since_contact * config_->raft.tick_ms;
  if (std::chrono::milliseconds(member.silent_ms) > down_after_) {
    member.down = true;
  } else if (progress->match != raft::Index()) {
    member.down = false;
    member.offset = progress->match.value();
  }
}

}  // namespace kvorum::server
