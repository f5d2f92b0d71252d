#include "tests/sim/incidents.h"

#include <algorithm>

#include "tests/sim/cluster/connections.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

namespace {

constexpr Time kLasts = 2500 * kMillisecond;
// Longer than any request may wait for its answer.
constexpr Time kReadsFor = 4 * kSecond;
constexpr Time kNoticedAfter = 2 * kSecond;
// Long enough for keys to exceed their deadline by more than expiry may take.
constexpr Time kNoRoomFor = 6 * kSecond;
// Long enough for a pipeline to miss its deadline if its requests time out one after the other.
constexpr Time kCutOffFor = 6 * kSecond;
// Members start to compare their states some seconds after an election, and confirm each difference
// with a second comparison.
constexpr Time kRebuiltWithin = 12 * kSecond;

}  // namespace

Incidents::Incidents(Simulation& simulation)
    : simulation_(simulation), world_(simulation.world()) {}

Time Incidents::begin() {
  Node* leader = simulation_.leader();
  const Hazards& hazards = simulation_.hazards();
  const raft::Configuration configuration = simulation_.configuration();
  // With fewer voters, one failed node stops the cluster.
  if (leader == nullptr || configuration.voters.size() < 3) return 0;
  // A member that has lost its disk has not been replaced yet.
  const auto gone = [this](const raft::Member& member) {
    return simulation_.find(member.id)->gone();
  };
  if (std::ranges::any_of(configuration.members, gone)) return 0;
  if (Sites& sites = simulation_.sites(); sites.exist() && world_.chance(60)) {
    return world_.chance(70) ? sites.move_voters() : sites.pause_replicas();
  }
  const raft::NodeId some = configuration.voters[world_.random(configuration.voters.size())];
  Node& node = *simulation_.find(some);
  const bool follower = &node != leader;
  if (simulation_.has_client_loops() && follower && world_.seed() % 3 == 0) return cut_off(node);
  switch (world_.random(8)) {
    case 0:
      return follower ? read_without_pause(node) : 0;
    case 1:
      return hazards.hanging_disks ? hang_disk(*leader) : 0;
    case 2:
      return hazards.low_disks ? fill_disks() : 0;
    case 3:
      return hazards.old_folders && follower ? put_old_folder_back(node) : 0;
    case 4:
    case 5:
      // Members of older versions do not take part in comparisons.
      return hazards.wrong_states ? spoil_state(node) : 0;
    default:
      return 0;
  }
}

// A connection that sends reads faster than read points arrive must still be answered.
Time Incidents::read_without_pause(Node& follower) {
  world_.trace("n{} is asked for reads on and on", follower.id());
  follower.connections().read_for(kReadsFor);
  return kReadsFor;
}

// Its clients must get their errors in time, and the others must not wait for its blocked clients.
Time Incidents::cut_off(Node& follower) {
  world_.trace("n{} is cut off", follower.id());
  follower.trouble_for(kCutOffFor + kLasts);
  for (const Node* other : simulation_.running_nodes()) {
    simulation_.network().cut(follower.id(), other->id());
    simulation_.network().cut(other->id(), follower.id());
  }
  world_.after(kCutOffFor, [this] { simulation_.network().mend_all(); });
  return kCutOffFor + kLasts;
}

// If one of the others is so far behind that it may need a snapshot, a leader whose disk hangs
// can't send it, and may be needed for a majority.
bool Incidents::others_keep_up(const Node& leader) {
  constexpr uint64_t kNearly = 10;
  const uint64_t applied = leader.state().applied_index.load();
  const raft::Configuration configuration = simulation_.configuration();
  return std::ranges::all_of(configuration.voters, [&](raft::NodeId id) {
    Node* node = simulation_.find(id);
    return node->running() && node->state().applied_index.load() + kNearly >= applied;
  });
}

// The leader cannot serve its own clients while the others can, so it must hand over leadership.
Time Incidents::hang_disk(Node& leader) {
  if (!others_keep_up(leader)) return 0;
  leader.trouble_for(kLasts + kSecond);
  leader.hang_disk(kLasts);
  world_.after(kNoticedAfter, [this, &leader, term = leader.state().term.load()] {
    if (!leader.running() || !leader.state().leader || leader.state().term != term) return;
    world_.violated("n{} leads, although its disk has hung for {} ms", leader.id(),
                    kNoticedAfter / kMillisecond);
  });
  return kLasts + kSecond;
}

// No node has room for writes, so none takes over. Keys must still expire.
Time Incidents::fill_disks() {
  for (Node* node : simulation_.running_nodes()) {
    node->trouble_for(kNoRoomFor + kSecond);
    node->set_disk_low(true);
    world_.after(kNoRoomFor, [node] { node->set_disk_low(false); });
  }
  return kNoRoomFor + kSecond;
}

// The node may have forgotten votes and writes that others rely on. It must detect this and stop.
Time Incidents::put_old_folder_back(Node& follower) {
  if (!follower.put_old_folder_back()) return 0;
  world_.after(kNoticedAfter, [this, &follower] {
    if (!follower.gone()) {
      world_.violated("n{} runs on with an old copy of its folder", follower.id());
    }
    Node* leader = simulation_.leader();
    if (leader != nullptr) leader->change(replica::RemoveMember{follower.id()});
  });
  return kNoticedAfter + kSecond;
}

// The other members must detect the wrong state and replace it. If the member becomes the leader
// meanwhile, it must hand over before any write is lost.
Time Incidents::spoil_state(Node& member) {
  member.trouble_for(kRebuiltWithin);
  member.spoil_state();
  if (world_.chance(50)) hand_over_to(member, world_.chance(70));
  const Time deadline = world_.now() + kRebuiltWithin;
  while (member.has_spoiled_state()) {
    if (world_.now() > deadline) {
      world_.violated("the wrong state of n{} was not replaced within {} ms", member.id(),
                      kRebuiltWithin / kMillisecond);
    }
    world_.run_until(world_.now() + 50 * kMillisecond);
  }
  return kSecond;
}

// Transfers leadership to the member, immediately or as soon as it is being rebuilt.
void Incidents::hand_over_to(Node& member, bool when_rebuilt) {
  if (!member.has_spoiled_state()) return;
  Node* leader = simulation_.leader();
  if (leader == nullptr || (when_rebuilt && !member.being_rebuilt())) {
    return world_.after(kMillisecond,
                        [this, &member, when_rebuilt] { hand_over_to(member, when_rebuilt); });
  }
  if (leader != &member) leader->change(replica::TransferLeadership{member.id()});
}

}  // namespace kvorum::sim
