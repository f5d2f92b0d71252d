#include "tests/sim/sites.h"

#include <algorithm>

#include "base/feature_level.h"
#include "raft/configuration.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

namespace {

// One way. With the shortest election timeout, a round trip must still fit twice.
constexpr Time kSiteDistance = 15 * kMillisecond;
constexpr Time kMovedWithin = 2500 * kMillisecond;
constexpr Time kReplicasPauseFor = 2 * kSecond;

bool votes_only_at(const raft::Configuration& configuration, const std::string& site) {
  return std::ranges::all_of(configuration.members, [&](const raft::Member& member) {
    return member.site == site || !raft::is_voter(configuration, member.id);
  });
}

}  // namespace

Sites::Sites(Simulation& simulation) : simulation_(simulation), world_(simulation.world()) {}

void Sites::begin(raft::Configuration& configuration, uint64_t replicas) {
  configuration.level = kFeatureLevelMax;
  for (raft::Member& member : configuration.members) member.site = "east";
  for (uint64_t count = 0; count < replicas; ++count) {
    const raft::NodeId id(configuration.members.size() + 1);
    configuration.learners.push_back(id);
    configuration.members.push_back(
        {id, fmt::format("n{}:1", id), fmt::format("n{}:2", id), "west", true});
  }
  for (const raft::Member& member : configuration.members) place(member.id, member.site);
}

std::string Sites::site_of(raft::NodeId node) const {
  const auto found = sites_.find(node);
  return found == sites_.end() ? "" : found->second;
}

void Sites::place(raft::NodeId node, const std::string& site) {
  if (!site.empty()) sites_[node] = site;
}

Time Sites::distance(raft::NodeId from, raft::NodeId to) const {
  return !exist() || site_of(from) == site_of(to) ? 0 : kSiteDistance;
}

const char* Sites::any_site() {
  return world_.chance(50) ? "east" : "west";
}

void Sites::change_something(Node& through, bool only_moves) {
  const raft::Configuration configuration = simulation_.configuration();
  const raft::NodeId some = configuration.members[world_.random(configuration.members.size())].id;
  const uint64_t die = only_moves ? 0 : world_.random(6);
  if (die < 4) return ask_for_move(through, any_site(), false);
  if (die == 4) return through.change(replica::DemoteMember{some});
  Node* joiner = simulation_.add_node();
  if (joiner == nullptr) return;
  const raft::NodeId id = joiner->id();
  place(id, any_site());
  through.change(replica::AddMember{
      {id, fmt::format("n{}:1", id), fmt::format("n{}:2", id), site_of(id), world_.chance(70)},
      kFeatureLevelMax});
}

void Sites::ask_for_move(Node& through, const std::string& site, bool must_succeed) {
  const bool moves = !votes_only_at(simulation_.configuration(), site);
  const auto done = [this, moves, site, must_succeed](bool ok, const std::string& text) {
    world_.trace("the move to {} ended: {}", site, text);
    if (ok && moves) ++moves_;
    if (!ok && must_succeed) world_.violated("the move to {} failed: {}", site, text);
  };
  world_.trace("n{} is asked to move the voters to {}", through.id(), site);
  through.raft().post(replica::RaftStage::Change{replica::MoveVoters{site}, done});
}

Time Sites::move_voters() {
  const raft::Configuration configuration = simulation_.configuration();
  const std::string site = site_of(simulation_.leader()->id()) == "east" ? "west" : "east";
  if (std::ranges::count(configuration.members, site, &raft::Member::site) == 0) return 0;
  const raft::NodeId some = configuration.members[world_.random(configuration.members.size())].id;
  Node& through = *simulation_.find(some);
  if (!through.running()) return 0;
  ask_for_move(through, site, true);
  world_.after(kMovedWithin, [this, site] {
    const Node* leader = simulation_.leader();
    if (leader == nullptr || site_of(leader->id()) != site ||
        !votes_only_at(simulation_.configuration(), site)) {
      world_.violated("the voters and the leader have not moved to {}", site);
    }
  });
  return kMovedWithin;
}

Time Sites::pause_replicas() {
  for (const raft::Member& member : simulation_.configuration().members) {
    Node& node = *simulation_.find(member.id);
    if (!member.replica || !node.running()) continue;
    node.trouble_for(kReplicasPauseFor + kMovedWithin);
    world_.after(kSecond, [&node] { node.pause(kReplicasPauseFor - kSecond); });
  }
  return kReplicasPauseFor;
}

}  // namespace kvorum::sim
