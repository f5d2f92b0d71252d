// Fleet: machines at several sites and the network between them. Unlike the nodes of a Simulation,
// they may belong to any number of clusters.
#pragma once

#include <deque>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/fleet/disasters.h"
#include "tests/sim/fleet/machine.h"
#include "tests/sim/fleet/referee.h"

namespace kvorum::sim::fleet {

inline constexpr Time kPromiseLasts = 15 * kSecond;

class Fleet {
 public:
  Fleet(const Options& options, Report& sum)
      : world(options.seed, options.trace),
        bug(options.bug),
        report(sum),
        loses_founder(options.loses_founder) {}

  World world;
  const Bug bug;
  Report& report;
  bool loses_founder;  // see Options; it happens once
  Referee referee{*this};
  std::deque<Machine> machines;
  std::set<std::pair<const Machine*, const Machine*>> cut;  // the first cannot dial the second
  // Whether questions get lost, and nodes crash at the worst moments.
  bool has_mishaps = false;

  bool mishap(uint64_t percent) { return has_mishaps && world.chance(percent); }
  uint64_t new_write() { return ++writes_; }
  // Ids decide ties, so their order must not be that of their age.
  raft::NodeId new_node() { return raft::NodeId(1000 * world.random(10) + ++nodes_); }

  std::vector<Machine*> at(const std::string& site) {
    std::vector<Machine*> found;
    for (Machine& machine : machines) {
      if (machine.site == site) found.push_back(&machine);
    }
    return found;
  }

  std::vector<std::string> addresses(bool with_replicas) const {
    std::vector<std::string> found;
    for (const Machine& machine : machines) {
      if (with_replicas || !machine.replica) found.push_back(machine.address);
    }
    return found;
  }

  bool connects(const Machine& from, const Machine& to) const {
    return !cut.contains({&from, &to});
  }

  // Null if the address is silent.
  Machine* reached_at(const Machine& from, const std::string& address) {
    for (Machine& to : machines) {
      if (to.address == address && to.process() != nullptr && connects(from, to)) return &to;
    }
    return nullptr;
  }

  Time delay(const Machine& from, const Machine& to) {
    return 1 + world.random(2 * kMillisecond) + (from.site == to.site ? 0 : 20 * kMillisecond);
  }

 private:
  uint64_t writes_ = 0;
  uint64_t nodes_ = 0;
};

}  // namespace kvorum::sim::fleet
