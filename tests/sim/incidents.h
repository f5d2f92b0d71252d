// Incidents: single faults in an otherwise healthy cluster, whose outcome is therefore certain.
#pragma once

#include "tests/sim/world.h"

namespace kvorum::sim {

class Node;
class Simulation;

class Incidents {
 public:
  explicit Incidents(Simulation& simulation);
  // Starts a random incident, or none. Returns how long it lasts, including all consequences.
  Time begin();

 private:
  Time read_without_pause(Node& follower);
  Time cut_off(Node& follower);
  Time hang_disk(Node& leader);
  bool others_keep_up(const Node& leader);
  Time fill_disks();
  Time put_old_folder_back(Node& follower);
  Time spoil_state(Node& member);
  void hand_over_to(Node& member, bool when_rebuilt);

  Simulation& simulation_;
  World& world_;
};

}  // namespace kvorum::sim
