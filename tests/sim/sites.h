// Sites: in some seeds the voters begin at one site and replicas at a distant one. An operator
// moves the voters back and forth, and changes the kinds of members.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "raft/types.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Node;
class Simulation;

class Sites {
 public:
  explicit Sites(Simulation& simulation);

  // Places the voters, and adds replicas with the next ids. Without this call there are no sites.
  void begin(raft::Configuration& configuration, uint64_t replicas);
  bool exist() const { return !sites_.empty(); }
  // Empty for a node that has no site.
  std::string site_of(raft::NodeId node) const;
  void place(raft::NodeId node, const std::string& site);
  // Added to the time that a message takes.
  Time distance(raft::NodeId from, raft::NodeId to) const;

  // During the faults. With `only_moves`, no site loses or gains members.
  void change_something(Node& through, bool only_moves);
  // Incidents: no request at a healthy member may fail. They return how long they last.
  Time move_voters();
  Time pause_replicas();

  uint64_t moves() const { return moves_; }

 private:
  const char* any_site();
  void ask_for_move(Node& through, const std::string& site, bool must_succeed);

  Simulation& simulation_;
  World& world_;
  std::map<raft::NodeId, std::string> sites_;
  uint64_t moves_ = 0;  // that took the votes from another site
};

}  // namespace kvorum::sim
