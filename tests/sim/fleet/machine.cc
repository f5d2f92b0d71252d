#include "tests/sim/fleet/machine.h"

#include "identity/cluster_id.h"
#include "tests/sim/fleet/fleet.h"
#include "tests/sim/fleet/process.h"

namespace kvorum::sim::fleet {

using File = identity::Save::File;

Machine::Machine(Fleet& fleet, std::string its_name, std::string its_site, bool is_replica)
    : name(std::move(its_name)),
      site(std::move(its_site)),
      replica(is_replica),
      address(name + ":1"),
      fleet_(fleet),
      world_(fleet.world),
      clock_ahead_ms_(world_.random(2000)) {}

Machine::~Machine() = default;

UnixMillis Machine::wall_ms() const {
  return 1'800'000'000'000 + clock_ahead_ms_ + world_.now() / kMillisecond;
}

raft::Member Machine::member() const {
  return {folder.node(), address, name + ":0", site, replica};
}

void Machine::later(Time delay, std::function<void()> act) {
  world_.after(delay, [this, run = run_, act = std::move(act)] {
    if (run == run_) act();
  });
}

void Machine::halt() {
  if (process_) world_.trace("{} ends", name);
  process_.reset();
  ++run_;
}

void Machine::power_off() {
  powered_ = false;
  halt();
}

void Machine::power_on() {
  powered_ = true;
  if (!process_) restart(world_.random(kSecond));
}

void Machine::restart(Time delay) {
  halt();
  if (powered_) later(1 + delay, [this] { start(); });
}

void Machine::wipe() {
  world_.trace("{} loses its disk", name);
  restart(world_.random(kSecond));
  folder = {};
  forced_.reset();
  was_stopped_ = false;
}

void Machine::force_new_cluster() {
  world_.trace("{} is forced to go on alone", name);
  restart(0);
  forced_ = {folder.cluster(), folder.node(), "", {folder.node()}, {}, wall_ms()};
}

identity::Stored Machine::stored(bool is_new) {
  return {folder.identity, is_new, folder.files[File::kStopped], folder.files[File::kPromise],
          std::chrono::seconds((world_.now() - folder.promised_at) / kSecond)};
}

void Machine::start(bool is_new) {
  try {
    leave_cluster();
  } catch (const PowerCut&) {
    world_.trace("{} loses its power while it leaves its cluster", name);
    return restart(world_.random(world_.chance(70) ? kSecond : 2 * kPromiseLasts));
  }
  const std::vector<std::string> listed = fleet_.addresses(lists_replicas);
  if (folder.identity && !is_new && !folder.has_data() && folder.log.empty() &&
      identity::may_forget_join(stored(false), listed.size())) {
    folder.identity.reset();
    folder.hard_state = {};
  }
  world_.trace("{} starts at {} as n{} of {:.6}", name, address, folder.node(), folder.cluster());
  was_stopped_ = false;
  const std::chrono::seconds lasts(kPromiseLasts / kSecond);
  process_ = std::make_unique<Process>(
      fleet_, *this, identity::Options{member(), listed, world_.random(), name, true, false, lasts},
      stored(is_new));
}

void Machine::leave_cluster() {
  const auto plan = forced_ ? forced_ : identity::TakeoverPlan::parse(folder.files[File::kPlan]);
  if (plan && is_due(*plan, *folder.identity)) {
    const identity::LogEnd end =
        identity::end_of_log(folder.applied, folder.log, folder.hard_state.term);
    const auto origin = forced_ ? identity::Origin::kForced : identity::Origin::kTakeover;
    CHECK(begin_new_cluster(*this, *folder.identity, end, *plan, origin,
                            fmt::format("{0:016x}{0:016x}", world_.random())));
    fleet_.referee.descended(*this, *plan, origin);
    may_lose_power();
  }
  forced_.reset();
  folder.files.erase(File::kPlan);
}

void Machine::may_lose_power() {
  if (fleet_.mishap(10)) throw PowerCut();
}

Status Machine::save(const identity::Identity& identity) {
  may_lose_power();
  folder.identity = identity;
  folder.files.erase(File::kStopped);
  return ok();
}

Result<EventId> Machine::execute_log(raft::EntryPtr last) {
  may_lose_power();
  folder.log.push_back(std::move(last));
  for (const raft::EntryPtr& entry : std::vector(folder.log)) folder.apply(*entry);
  return EventId{folder.writes.size(), 0};
}

Status Machine::begin_history(const raft::Configuration& configuration) {
  may_lose_power();
  folder.applied.configuration = configuration;
  may_lose_power();
  folder.hard_state = {folder.applied.last.term, raft::kNoNode, folder.applied.last.index};
  return ok();
}

void Machine::end(const identity::Begin& begin) {
  later(0, [this, begin] {
    halt();
    const std::string cluster =
        begin.cluster.value_or(identity::founding_id(world_.random(), wall_ms()));
    identity::Identity& own = folder.identity.emplace();
    own.node = fleet_.new_node();
    own.lineage.cluster = cluster;
    own.joined = begin.cluster.has_value();
    if (!begin.cluster) {
      raft::Configuration& first = folder.applied.configuration;
      first.voters = {folder.node()};
      first.members = {member()};
      first.level = kFeatureLevelMax;
      fleet_.referee.founded(*this);
    }
    start(true);
  });
}

// Until it has stopped, the node goes on in its former cluster.
void Machine::end(const identity::Restart& restart) {
  later(world_.random(50 * kMillisecond), [this, restart] {
    if (restart.identity && !fleet_.mishap(10)) folder.identity = restart.identity;
    this->restart(world_.random(fleet_.mishap(20) ? 2 * kPromiseLasts : kSecond));
  });
}

void Machine::end(const identity::Stop& stop) {
  world_.trace("{} stops: {}", name, stop.why);
  later(0, [this] {
    halt();
    was_stopped_ = true;
  });
}

}  // namespace kvorum::sim::fleet
