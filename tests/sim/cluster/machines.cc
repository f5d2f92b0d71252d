#include "tests/sim/cluster/machines.h"

#include <algorithm>

#include "base/feature_level.h"
#include "raft/configuration.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

using identity::Founding;
using raft::NodeId;
using replica::RaftStage;

namespace {

constexpr Time kLookPeriod = 50 * kMillisecond;
constexpr Time kFoundedWithin = 6 * kSecond;
// Before that, empty machines restart and lose their questions.
constexpr Time kFoundingIsCalmFrom = 2 * kSecond;

}  // namespace

Machines::Machines(Simulation& simulation) : simulation_(simulation), world_(simulation.world()) {}

raft::Member Machines::member(NodeId node) const {
  return {node, addresses_.at(node), fmt::format("n{}:2", node), simulation_.sites().site_of(node)};
}

Node* Machines::running_at(const std::string& address) {
  for (Node* node : simulation_.running_nodes()) {
    if (addresses_.at(node->id()) == address && !node->gone()) return node;
  }
  return nullptr;
}

std::vector<std::string> Machines::addresses_in_use() {
  std::vector<std::string> addresses;
  for (const auto& [id, address] : addresses_) {
    if (!simulation_.find(id)->gone()) addresses.push_back(address);
  }
  return addresses;
}

// Empty machines

void Machines::start_empty(size_t count) {
  std::vector<std::string> all;
  while (all.size() < count) all.push_back(fmt::format("machine{}:1", ++addresses_made_));
  const bool list_themselves = world_.chance(70);
  for (const std::string& address : all) {
    EmptyMachine& machine = empty_.emplace_back(EmptyMachine{address, all, {}, {}});
    if (!list_themselves) std::erase(machine.listed, address);
    const Time delay = world_.chance(50) ? 0 : world_.random(300 * kMillisecond);
    world_.after(delay, [this, &machine] { start(machine); });
  }
  while (addresses_.empty()) {
    if (world_.now() > kFoundedWithin) world_.violated("no cluster was founded");
    world_.run_until(world_.now() + 10 * kMillisecond);
  }
}

void Machines::start(EmptyMachine& machine) {
  machine.founding.emplace(world_.random());
  machine.answers.clear();
  ask_next(machine);
}

void Machines::ask_next(EmptyMachine& machine) {
  const bool calm = world_.now() > kFoundingIsCalmFrom;
  if (!calm && world_.one_in(40)) {
    world_.trace("{} restarts, still empty", machine.address);
    machine.founding.reset();
    return world_.after(world_.random(20 * kMillisecond), [this, &machine] { start(machine); });
  }
  if (machine.answers.size() == machine.listed.size()) return end_round(machine);
  const Time delay_max = !calm && world_.one_in(10) ? 100 * kMillisecond : 2 * kMillisecond;
  world_.after(1 + world_.random(delay_max), [this, &machine, calm, delay_max] {
    Founding::Answer answer = answer_of(machine.listed[machine.answers.size()]);
    if (!calm && world_.one_in(20)) answer.says = Founding::Silent{};
    machine.answers.push_back(std::move(answer));
    world_.after(world_.random(delay_max), [this, &machine] { ask_next(machine); });
  });
}

Founding::Answer Machines::answer_of(const std::string& address) {
  if (running_at(address) != nullptr) return {address, Founding::InCluster{"the cluster"}};
  for (const EmptyMachine& machine : empty_) {
    if (machine.address != address || !machine.founding) continue;
    return {address, *identity::decode_empty(encode(machine.founding->own()))};
  }
  return {address, Founding::Silent{}};
}

void Machines::end_round(EmptyMachine& machine) {
  std::vector<Founding::Answer> answers = std::exchange(machine.answers, {});
  if (simulation_.mutation() == Mutation::kFoundWithoutSilent) {
    std::erase_if(answers, [](const Founding::Answer& answer) {
      return std::holds_alternative<Founding::Silent>(answer.says);
    });
  }
  const Founding::Verdict verdict = machine.founding->end_round(answers);
  if (std::holds_alternative<Founding::Wait>(verdict)) {
    return world_.after(10 * kMillisecond, [this, &machine] { ask_next(machine); });
  }
  const bool founds = std::holds_alternative<Founding::Found>(verdict);
  if (founds && !addresses_.empty()) world_.violated("{} founds a second cluster", machine.address);
  machine.founding.reset();
  const NodeId id = simulation_.next_id();
  world_.trace("{} {} as n{}", machine.address, founds ? "founds the cluster" : "joins", id);
  addresses_[id] = machine.address;
  began_empty_.insert(id);
  simulation_.sites().place(id, simulation_.sites().site_of(wiped_));
  simulation_.start_node(founds ? std::optional(member(id)) : std::nullopt);
}

// Faults

void Machines::wipe(Node& node) {
  const raft::Configuration configuration = simulation_.configuration();
  const bool recovering =
      raft::find_member(configuration.members, wiped_) != nullptr ||
      (wiped_ != raft::kNoNode && !raft::contains(configuration.removed, wiped_));
  if (recovering || configuration.voters.size() < 3 || raft::is_joint(configuration)) return;
  // With one member missing, a wrong clock is no longer outvoted.
  for (const raft::Member& each : configuration.members) {
    if (simulation_.has_wrong_clock(each.id)) return;
  }
  // The cluster recognises the machine by its address.
  const raft::Member* known = raft::find_member(configuration.members, node.id());
  if (known == nullptr || known->peer_address != addresses_.at(node.id()) ||
      moved_.contains(node.id()))
    return;
  // A move to its site may be under way.
  if (!known->site.empty() &&
      std::ranges::count(configuration.members, known->site, &raft::Member::site) < 3)
    return;
  world_.trace("n{} loses its disk", node.id());
  wiped_ = node.id();
  EmptyMachine& machine =
      empty_.emplace_back(EmptyMachine{known->peer_address, addresses_in_use(), {}, {}});
  node.lose_disk();
  world_.after(1 + world_.random(300 * kMillisecond), [this, &machine] { start(machine); });
}

void Machines::move(Node& node) {
  Node& other = *simulation_.any_running_node();
  const auto may_move = [this](const Node& each) {
    // A successor that moves away is an ordinary learner, and an operator would have to step in.
    return simulation_.is_member(each) && !each.gone() &&
           !(began_empty(each.id()) && wiped_ != raft::kNoNode &&
             !raft::contains(simulation_.configuration().removed, wiped_));
  };
  if (!may_move(node) || !may_move(other)) return;
  if (&other == &node || world_.chance(50)) {
    addresses_[node.id()] = fmt::format("machine{}:1", ++addresses_made_);
  } else {
    std::swap(addresses_[node.id()], addresses_[other.id()]);
    world_.trace("n{} moves to {}", other.id(), addresses_[other.id()]);
    moved_.insert(other.id());
    other.crash_and_restart(world_.random(100 * kMillisecond));
  }
  world_.trace("n{} moves to {}", node.id(), addresses_[node.id()]);
  moved_.insert(node.id());
  node.crash_and_restart(world_.random(100 * kMillisecond));
}

// Nodes

// A node's list has the addresses that were in use at its start.
void Machines::starts(Node& node) {
  for (NodeId id(1); id < simulation_.next_id(); ++id) {
    addresses_.try_emplace(id, fmt::format("n{}:1", id));
  }
  Run& run = runs_[node.id()];
  run.book.emplace(member(node.id()), addresses_in_use());
  run.members.clear();
  run.links.clear();
  run.linked.clear();
  run.told_to_be_member = false;
  node.when_awake(0, [this, &node] { look(node); });
}

void Machines::members_changed(NodeId node, const std::vector<raft::Member>& members) {
  Run& run = runs_.at(node);
  run.members = members;
  run.book->configure(members);
  run.links = run.book->links();
}

void Machines::heard_from(NodeId node, NodeId sender) {
  runs_.at(node).book->heard_from_stranger(sender);
}

bool Machines::dials(NodeId from, NodeId to) const {
  const raft::Member* link = raft::find_member(runs_.at(from).links, to);
  return link != nullptr && link->peer_address == addresses_.at(to);
}

void Machines::update_links(Node& node) {
  Run& run = runs_.at(node.id());
  run.links = run.book->links();
  for (const auto& [id, address] : addresses_) {
    if (id == node.id()) continue;
    const bool up = dials(node.id(), id) && simulation_.find(id)->running();
    run.book->set_linked(id, up);
    if (!up) run.linked.erase(id);
    if (up && run.linked.insert(id).second) node.raft().post(RaftStage::Linked{id});
  }
}

// Like server::Joiner.
void Machines::look(Node& node) {
  Run& run = runs_.at(node.id());
  update_links(node);
  const raft::Member self = member(node.id());
  const raft::Member* known = raft::find_member(run.members, node.id());
  if (known == nullptr && began_empty(node.id())) node.trouble_for(2 * kSecond);
  if (known != nullptr && known->peer_address != self.peer_address && world_.one_in(4)) {
    node.raft().post(RaftStage::Change{replica::MoveMember{self}, [](bool, const std::string&) {}});
  }
  if (run.book->begin_search(node.state().leader_id.load() != 0)) return search(node);
  node.when_awake(kLookPeriod, [this, &node] { look(node); });
}

void Machines::search(Node& node) {
  const std::optional<std::string> address = runs_.at(node.id()).book->next_address();
  if (!address) return node.when_awake(kLookPeriod, [this, &node] { look(node); });
  node.when_awake(world_.random(4 * kMillisecond), [this, &node, address = *address] {
    Node* other = running_at(address);
    if (other != nullptr && other != &node && !other->paused() &&
        simulation_.network().connects(node.id(), other->id())) {
      met(node, *other, address);
    }
    search(node);
  });
}

void Machines::met(Node& node, Node& other, const std::string& address) {
  Run& run = runs_.at(node.id());
  Run& theirs = runs_.at(other.id());
  theirs.book->told(node.id(), addresses_.at(node.id()));
  if (simulation_.mutation() != Mutation::kNeverFindMoved || !moved_.contains(other.id())) {
    run.book->met(address, other.id(), theirs.links);
  }
  update_links(node);
  if (!began_empty(node.id()) || run.told_to_be_member || theirs.members.empty() ||
      raft::find_member(run.members, node.id()) != nullptr) {
    return;
  }
  const auto answered = [&run, &node, incarnation = node.incarnation()](bool ok,
                                                                        const std::string&) {
    if (ok && incarnation == node.incarnation()) run.told_to_be_member = true;
  };
  other.raft().post(
      RaftStage::Change{replica::AddMember{member(node.id()), kFeatureLevelMax}, answered});
}

}  // namespace kvorum::sim
