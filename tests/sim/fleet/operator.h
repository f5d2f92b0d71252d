// Operator: the person at one site. Knowing nothing of the other sites, the operator takes over
// whenever a preview allows it, and empties the folders of nodes that have stopped. If a node
// raises the alert about a rival, the operators of all sites agree on the cluster to keep.
#pragma once

#include <map>
#include <string>

#include "identity/takeover_request.h"
#include "tests/sim/fleet/folder.h"

namespace kvorum::sim::fleet {

class Fleet;
class Machine;

class Operator {
 public:
  Operator(Fleet& fleet, std::string site);

  // Call this regularly.
  void look();

 private:
  using Fields = std::map<std::string, std::string>;

  void preview(Machine& asked);
  void confirm(Machine& asked, Fields shown, Writes promised);
  void decide(Machine& alerting);
  void finish();

  Fleet& fleet_;
  World& world_;
  const std::string site_;
  // Where a command is under way.
  Machine* busy_at_ = nullptr;
  uint64_t busy_run_ = 0;
};

}  // namespace kvorum::sim::fleet
