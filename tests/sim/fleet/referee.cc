#include "tests/sim/fleet/referee.h"

#include <algorithm>
#include <tuple>

#include "tests/sim/fleet/fleet.h"
#include "tests/sim/fleet/process.h"

namespace kvorum::sim::fleet {

namespace {

// Each listed address is asked every ten seconds. While questions get lost, that may be repeated.
constexpr Time kSideBySideMax = 15 * kSecond;

bool begins_with(const Writes& writes, const Writes& first) {
  return writes.size() >= first.size() && std::equal(first.begin(), first.end(), writes.begin());
}

}  // namespace

Referee::Referee(Fleet& fleet) : fleet_(fleet), world_(fleet.world) {}

bool Referee::confirms(const Machine& asked, Writes promised, bool gives_up) {
  const auto [place, fresh] =
      confirmations_.emplace(asked.wall_ms(), Confirmation{std::move(promised), gives_up});
  if (fresh) surveying_[asked.name] = &place->second;
  return fresh;
}

void Referee::command_ended(const Machine& asked) {
  surveying_.erase(asked.name);
}

void Referee::refused_survey(const Machine& asker, const Machine& refuser) {
  ++fleet_.report.refused_surveys;
  const auto survey = surveying_.find(asker.name);
  if (survey == surveying_.end() || refuser.folder.cluster() != asker.folder.cluster()) return;
  survey->second->leader_answered |= !refuser.moved && std::ranges::count(serving(), &refuser) > 0;
}

void Referee::founded(const Machine& founder) {
  for (const Machine& other : fleet_.machines) {
    if (!other.folder.has_data() || other.moved || (other.replica && !founder.lists_replicas))
      continue;
    world_.violated("{} founds a cluster, although {} has data", founder.name, other.name);
  }
  world_.trace("{} founds {:.6}", founder.name, founder.folder.cluster());
  clusters_[founder.folder.cluster()] = {world_.now(), 0, true};
  ++fleet_.report.foundings;
}

void Referee::descended(const Machine& founder, const identity::TakeoverPlan& plan,
                        identity::Origin origin) {
  const Folder& folder = founder.folder;
  world_.trace("{} makes {:.6} from {:.6}, with n{}", founder.name, folder.cluster(), plan.cluster,
               fmt::join(plan.kept, " n"));
  const Cluster former = clusters_.at(plan.cluster);
  const bool forced = origin == identity::Origin::kForced;
  clusters_[folder.cluster()] = {former.lineage, std::max(plan.decided_at, former.decided_at + 1),
                                 forced, folder.writes};
  Cluster& made = clusters_[folder.cluster()];
  made.ancestors = former.ancestors;
  made.ancestors.push_back(plan.cluster);
  if (world_.chance(50)) made.clients_from = world_.now() + world_.random(60 * kSecond);
  ++(forced ? fleet_.report.forced : fleet_.report.takeovers);
  if (forced) return;
  const Confirmation& confirmed = confirmations_.at(plan.decided_at);
  if (!begins_with(folder.writes, confirmed.promised)) {
    world_.violated("{} takes over with {} writes, but the preview has promised {}", founder.name,
                    folder.writes.size(), confirmed.promised.size());
  }
  if (confirmed.leader_answered && !confirmed.gives_up) {
    world_.violated("{} makes a second cluster beside a leader that has answered", founder.name);
  }
}

void Referee::applied(Machine& machine, const raft::Entry& entry, bool own) {
  Cluster& cluster = clusters_.at(machine.folder.cluster());
  const std::pair state(entry.id.term, machine.folder.writes.size());
  if (cluster.states.emplace(entry.id.index, state).first->second != state) {
    world_.violated("{} differs from its cluster at index {}", machine.name, entry.id.index);
  }
  for (const raft::Member& member : machine.folder.applied.configuration.members) {
    if (member.site.empty()) world_.violated("n{} is a member without its site", member.id);
  }
  cluster.established |= own;
  if (!own || entry.kind != raft::EntryKind::kCommands) return;
  cluster.accepted |= entry.data != std::to_string(kMaintenance);
  if (cluster.accepted && cluster.fate == Cluster::Fate::kYielded) {
    world_.violated("{} has accepted a write for a cluster that has yielded", machine.name);
  }
  // A former leader may learn late of its last commit.
  if (begins_with(cluster.kept, machine.folder.writes)) return;
  if (!begins_with(machine.folder.writes, cluster.kept)) {
    world_.violated("{} leads, and lacks acknowledged writes", machine.name);
  }
  cluster.kept = machine.folder.writes;
  if (std::exchange(cluster.leader, &machine) != &machine) {
    world_.trace("{} serves {:.6}", machine.name, machine.folder.cluster());
  }
  cluster.served_at = world_.now();
}

bool Referee::has_clients(const Machine& machine) const {
  const auto cluster = clusters_.find(machine.folder.cluster());
  return cluster != clusters_.end() && world_.now() >= cluster->second.clients_from;
}

void Referee::admitted_write(const Machine& leader) {
  clusters_.at(leader.folder.cluster()).admitted = true;
}

bool Referee::decides_against(const Machine& machine, const std::string& rival) {
  Cluster& own = clusters_.at(machine.folder.cluster());
  const Cluster& other = clusters_.at(rival);
  if (own.fate != Cluster::Fate::kGoesOn) return true;
  if (other.fate != Cluster::Fate::kGoesOn || other.decided_at < own.decided_at) return false;
  ++fleet_.report.decisions;
  own.fate = Cluster::Fate::kReplaced;
  return true;
}

// A cluster stops for an older lineage, for a descendant, or because an operator says so. For a
// rival, it stops only if it has accepted no write, and only if some cluster then goes on.
void Referee::stops_for_good(const Machine& machine) {
  ++fleet_.report.stops;
  const std::string id = machine.folder.cluster();
  Cluster& own = clusters_.at(id);
  if (own.fate != Cluster::Fate::kGoesOn) return;
  bool one_goes_on = false;
  for (const auto& [other_id, other] : clusters_) {
    if (other.lineage < own.lineage) return;
    if (&other == &own || other.lineage != own.lineage || !other.established) continue;
    if (std::ranges::count(other.ancestors, id) > 0) {
      own.fate = Cluster::Fate::kReplaced;
      return;
    }
    one_goes_on |=
        other.fate == Cluster::Fate::kGoesOn && std::ranges::count(own.ancestors, other_id) == 0;
  }
  if (own.accepted)
    world_.violated("{} gives up a cluster that has accepted a write", machine.name);
  if (!one_goes_on) world_.violated("{} gives up the last cluster", machine.name);
  ++fleet_.report.yields;
  own.fate = Cluster::Fate::kYielded;
}

bool Referee::raises_alert(const std::string& cluster, const std::string& rival) const {
  return std::ranges::any_of(fleet_.machines, [&](const Machine& machine) {
    return machine.process() != nullptr && machine.folder.cluster() == cluster &&
           std::ranges::count(machine.process()->core().rivals(), rival) > 0;
  });
}

// Only rivals that may both have writes of their own, and only if both raise the alert.
bool Referee::may_stand_side_by_side(const Machine& one, const Machine& other) const {
  const auto waits_for_operator = [this](const std::string& id, const std::string& rival) {
    const Cluster& own = clusters_.at(id);
    const std::vector<std::string>& theirs = clusters_.at(rival).ancestors;
    if (own.ancestors.empty() || std::ranges::count(theirs, id) > 0) return false;
    const bool may_have_writes =
        own.admitted || std::ranges::count(theirs, own.ancestors.back()) == 0;
    return may_have_writes && raises_alert(id, rival);
  };
  return waits_for_operator(one.folder.cluster(), other.folder.cluster()) &&
         waits_for_operator(other.folder.cluster(), one.folder.cluster());
}

std::vector<Machine*> Referee::serving() const {
  std::vector<Machine*> leaders;
  for (const auto& [id, cluster] : clusters_) {
    Machine* leader = cluster.leader;
    if (leader == nullptr || leader->process() == nullptr || leader->folder.cluster() != id)
      continue;
    if (world_.now() < cluster.served_at + kSecond) leaders.push_back(leader);
  }
  return leaders;
}

// A node cannot reach an address that nobody has told it.
bool Referee::reach_each_other(const Machine& one, const Machine& other) const {
  const auto reaches = [this](const Machine& from, const Machine& to) {
    return fleet_.connects(from, to) && (!to.moved || from.process()->lists(to));
  };
  return one.secret == other.secret && reaches(one, other) && reaches(other, one);
}

void Referee::look() {
  const auto before = std::exchange(side_by_side_since_, {});
  const std::vector<Machine*> leaders = serving();
  if (leaders.size() > 1) ++fleet_.report.splits;
  for (size_t i = 0; i < leaders.size(); ++i) {
    for (size_t j = 0; j < i; ++j) {
      if (!reach_each_other(*leaders[i], *leaders[j])) continue;
      if (may_stand_side_by_side(*leaders[i], *leaders[j])) continue;
      const std::pair names(leaders[i]->name, leaders[j]->name);
      const Time since = before.contains(names) ? before.at(names) : world_.now();
      side_by_side_since_[names] = since;
      if (world_.now() - since < (fleet_.has_mishaps ? 4 : 1) * kSideBySideMax) continue;
      world_.violated("{} and {} reach each other, and go on serving two clusters", names.first,
                      names.second);
    }
  }
}

std::string Referee::best_cluster() const {
  std::string best;
  const auto rank = [this](const std::string& id) {
    const Cluster& cluster = clusters_.at(id);
    return std::tuple(~cluster.lineage, cluster.established, cluster.fate == Cluster::Fate::kGoesOn,
                      cluster.decided_at);
  };
  for (const Machine& machine : fleet_.machines) {
    const std::string id = machine.folder.cluster();
    if (!machine.folder.has_data() || !clusters_.contains(id)) continue;
    if (best.empty() || rank(id) > rank(best)) best = id;
  }
  return best;
}

bool Referee::was_founded_by_mistake(const std::string& cluster) const {
  return std::ranges::any_of(fleet_.machines, [&](const Machine& machine) {
    const auto other = clusters_.find(machine.folder.cluster());
    return machine.folder.has_data() &&
           (other == clusters_.end() || other->second.lineage < clusters_.at(cluster).lineage);
  });
}

}  // namespace kvorum::sim::fleet
