#include "tests/sim/fleet/disasters.h"

#include <algorithm>
#include <functional>

#include "base/logger.h"
#include "tests/sim/fleet/fleet.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/process.h"

namespace kvorum::sim::fleet {

namespace {

constexpr Time kLookPeriod = 250 * kMillisecond;

class Disasters {
 public:
  Disasters(const Options& options, Report& sum) : fleet_(options, sum) {}
  void run();

 private:
  void build();
  // Returns whether `done` became true in time.
  bool wait(Time limit, const std::function<bool()>& done = {});
  Machine& any_machine() { return fleet_.machines[world_.random(fleet_.machines.size())]; }
  std::string any_site() { return sites_[world_.random(sites_.size())]; }
  void disturb();
  void move(Machine& machine);
  void let_standby_lag(const std::string& site);
  void strike();
  void cut_off(const std::string& site);
  bool replace_disks();
  void repair();
  bool is_whole() const;
  void recover();

  Fleet fleet_;
  World& world_ = fleet_.world;
  std::vector<std::string> sites_;
  std::vector<Operator> operators_;
  bool lists_replicas_ = true;
  bool disturbed_ = false;
  uint64_t addresses_made_ = 0;
};

void Disasters::build() {
  lists_replicas_ = world_.chance(70);
  sites_ = {"east", "west"};
  if (world_.chance(40)) sites_.emplace_back("north");
  for (const std::string& site : sites_) {
    const bool standby = site != sites_[0];
    const uint64_t count = world_.one_in(6)                ? 5
                           : !standby || world_.chance(50) ? 3
                                                           : 1 + world_.random(2);
    for (uint64_t i = 1; i <= count; ++i) {
      Machine& machine =
          fleet_.machines.emplace_back(fleet_, site + std::to_string(i), site, standby);
      machine.lists_replicas = lists_replicas_;
      machine.power_on();
    }
  }
}

bool Disasters::wait(Time limit, const std::function<bool()>& done) {
  for (const Time end = world_.now() + limit; world_.now() < end;) {
    if (done && done()) return true;
    world_.run_until(world_.now() + kLookPeriod);
    fleet_.referee.look();
    for (Operator& each : operators_) each.look();
    if (disturbed_ && world_.one_in(16)) disturb();
  }
  return false;
}

void Disasters::disturb() {
  Machine& machine = any_machine();
  switch (world_.random(8)) {
    case 0:
      return machine.wipe();
    case 1:
      return move(machine);
    case 2:
      if (machine.process() == nullptr || !machine.folder.has_data() || !lists_replicas_) return;
      return machine.process()->consensus()->change(replica::MoveVoters{any_site()},
                                                    [](bool, const std::string&) {});
    case 3:
      for (const Machine& other : fleet_.machines) {
        if (&other != &machine && world_.chance(50)) fleet_.cut.insert({&machine, &other});
      }
      return world_.trace("{} cannot dial some others", machine.name);
    default:
      return machine.restart(world_.random(world_.chance(70) ? 2 * kSecond : 30 * kSecond));
  }
}

// Empty nodes at new addresses that list none of the members are simply another cluster.
void Disasters::move(Machine& machine) {
  if (!lists_replicas_) return;
  Machine& other = world_.chance(50) ? machine : any_machine();
  std::swap(machine.address, other.address);
  if (&other == &machine) machine.address = fmt::format("moved{}:1", ++addresses_made_);
  for (Machine* each : {&machine, &other}) {
    each->moved = true;
    each->restart(world_.random(kSecond));
  }
}

void Disasters::cut_off(const std::string& site) {
  world_.trace("the {} is cut off", site);
  for (const Machine* inside : fleet_.at(site)) {
    for (const Machine& outside : fleet_.machines) {
      if (outside.site != site) fleet_.cut.insert({{inside, &outside}, {&outside, inside}});
    }
  }
}

// Of the machines outside of `site`, at most one gets the next writes.
void Disasters::let_standby_lag(const std::string& site) {
  const Machine& spared = any_machine();
  for (const Machine* inside : fleet_.at(site)) {
    for (const Machine& outside : fleet_.machines) {
      if (outside.site != site && &outside != &spared) fleet_.cut.insert({inside, &outside});
    }
  }
  wait(2 * kSecond);
}

// A site is lost, usually the leader's. Often it returns.
void Disasters::strike() {
  const std::vector<Machine*> leaders = fleet_.referee.serving();
  const std::string site = leaders.empty() || world_.one_in(5) ? any_site() : leaders[0]->site;
  if (world_.chance(40)) let_standby_lag(site);
  enum Loss : uint8_t { kPower, kDisks, kNetwork, kSecret, kLosses };
  const auto loss = static_cast<Loss>(world_.random(kLosses));
  world_.trace("the {} loses its {}", site,
               std::array{"power", "disks", "network", "secret"}[loss]);
  for (Machine* machine : fleet_.at(site)) {
    if (world_.one_in(10)) continue;
    if (loss == kPower || loss == kDisks) machine->power_off();
    if (loss == kDisks) machine->wipe();
    if (loss == kSecret) ++machine->secret;
  }
  if (loss == kNetwork) cut_off(site);
  if (world_.one_in(3)) cut_off(any_site());
  wait(world_.random(30 * kSecond));
  if (world_.one_in(3)) replace_disks();
  if (world_.one_in(4)) return;
  repair();
  wait(world_.random(30 * kSecond), [this] { return is_whole(); });
}

// Each as soon as all members are ready, which is all that a disruption budget looks at.
bool Disasters::replace_disks() {
  const std::string cluster = fleet_.referee.best_cluster();
  std::vector<Machine*> members;
  for (Machine& machine : fleet_.machines) {
    if (machine.folder.cluster() == cluster) members.push_back(&machine);
  }
  const auto all_ready = [&] {
    return std::ranges::all_of(members, [&](const Machine* member) {
      return member->process() != nullptr && member->process()->is_ready() &&
             member->folder.cluster() == cluster;
    });
  };
  for (Machine* member : members) {
    if (!wait(20 * kSecond, all_ready)) return false;
    if (member->folder.applied.configuration.voters.size() < 3) return true;
    member->lists_replicas = true;
    member->wipe();
  }
  return wait(20 * kSecond, all_ready);
}

void Disasters::repair() {
  world_.trace("everything is repaired");
  fleet_.cut.clear();
  for (Machine& machine : fleet_.machines) {
    machine.secret = 0;
    machine.power_on();
  }
}

bool Disasters::is_whole() const {
  const std::vector<Machine*> leaders = fleet_.referee.serving();
  return leaders.size() == 1 && std::ranges::all_of(fleet_.machines, [&](const Machine& machine) {
           return machine.process() != nullptr && machine.process()->is_ready() &&
                  machine.folder.applied.configuration == leaders[0]->folder.applied.configuration;
         });
}

// What the manual tells operators to do if nodes stay outside the cluster.
void Disasters::recover() {
  const auto whole = [this] { return is_whole(); };
  if (wait(2 * kPromiseLasts, whole)) return;
  world_.trace("all nodes get the current list");
  for (Machine& machine : fleet_.machines) {
    machine.lists_replicas = true;
    machine.restart(0);
  }
  for (int round = 0; round < 3; ++round) {
    if (wait(4 * kPromiseLasts, whole)) return;
    const std::string best = fleet_.referee.best_cluster();
    for (Machine& machine : fleet_.machines) {
      if (!machine.folder.identity || machine.folder.cluster() == best) continue;
      ++fleet_.report.leftovers;
      machine.wipe();
    }
  }
  for (const Machine& machine : fleet_.machines) {
    const raft::Configuration& known = machine.folder.applied.configuration;
    world_.trace("{}: n{} of {:.6} at {}, voters {}, outgoing {}, learners {}", machine.name,
                 machine.folder.node(), machine.folder.cluster(), machine.folder.applied.last.index,
                 fmt::join(known.voters, " "), fmt::join(known.outgoing, " "),
                 fmt::join(known.learners, " "));
  }
  world_.violated("the faults have ended, but the machines are not one cluster that serves");
}

void Disasters::run() {
  build();
  fleet_.has_mishaps = true;
  wait(world_.random(8 * kSecond));
  fleet_.has_mishaps = false;
  if (!wait(40 * kSecond, [this] { return is_whole(); })) world_.violated("no cluster has formed");
  if (world_.one_in(10) && !replace_disks()) {
    world_.violated("the cluster does not survive the replacement of its disks");
  }
  for (const std::string& site : sites_) operators_.emplace_back(fleet_, site);
  fleet_.has_mishaps = world_.chance(60);
  disturbed_ = world_.chance(60);
  for (uint64_t left = 1 + world_.random(4); left > 0; --left) strike();
  fleet_.has_mishaps = disturbed_ = false;
  repair();
  recover();
}

}  // namespace

std::string Report::text() const {
  return fmt::format(
      "{} fleets: {} foundings, {} takeovers, {} forced clusters, {} sightings of several "
      "clusters, {} nodes stopped, {} left over, {} surveys refused for their secret, {} "
      "deadlocks, "
      "{} clusters yielded, {} stopped by an operator",
      runs, foundings, takeovers, forced, splits, stops, leftovers, refused_surveys, deadlocks,
      yields, decisions);
}

std::optional<std::string> failure_of(const Options& options, Report& sum) {
  set_log_level(options.trace ? LogLevel::kInfo : LogLevel::kOff);
  ++sum.runs;
  try {
    Disasters(options, sum).run();
  } catch (const Violation& violation) {
    return fmt::format("{}\nagain with: sim_run {} --trace --seed {}", violation.what(),
                       options.loses_founder ? "--lose-founder" : "--fleet", options.seed);
  }
  return std::nullopt;
}

}  // namespace kvorum::sim::fleet
