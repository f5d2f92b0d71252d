// Faults: injects the faults of a simulation, and the membership changes of its operator.
#pragma once

#include "raft/types.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Node;
class Simulation;

class Faults {
 public:
  explicit Faults(Simulation& simulation);
  // Schedules faults until their time ends.
  void schedule();
  // True if a node that starts now gets the shortest election timeout.
  bool shortens_timeouts() const { return world_.now() < short_timeouts_until_; }

 private:
  void disturb();
  void disturb_links();
  void disturb_node(Node& node);
  void disturb_disk(Node& node);
  void set_clock(Node& node);
  void cut_off(Node& node);
  void flap(Node& node, int times);
  void lose_leader_slowly();
  void doubt_lease();
  void doubt_leader();
  void shorten_timeouts();
  raft::NodeId most_patient_voter();
  void read_for(Node& node, Time left);
  void crash_all();
  void change_membership();

  Simulation& simulation_;
  World& world_;
  Time short_timeouts_until_ = 0;
  const bool wipes_;
  const bool moves_;
};

}  // namespace kvorum::sim
