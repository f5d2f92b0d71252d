// Machines: the addresses at which nodes run, and what a server does outside of its stages to form
// and find its cluster. The real Founding and AddressBook decide; their questions are simulated.
#pragma once

#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "identity/founding.h"
#include "replica/members/address_book.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Node;
class Simulation;

class Machines {
 public:
  explicit Machines(Simulation& simulation);

  // Faults.
  // Starts machines with empty disks and the same list, and returns once one has founded a cluster.
  void start_empty(size_t count);
  // The machine of a member comes back with an empty disk, unless another one is still recovering.
  void wipe(Node& node);
  // A member restarts at a new address, or swaps addresses with another one.
  void move(Node& node);

  // For nodes.
  void starts(Node& node);
  void members_changed(raft::NodeId node, const std::vector<raft::Member>& members);
  void heard_from(raft::NodeId node, raft::NodeId sender);
  // Whether `from` dials the address at which `to` is.
  bool dials(raft::NodeId from, raft::NodeId to) const;
  // Whether the node began on an empty machine, instead of being set up by the simulation.
  bool began_empty(raft::NodeId node) const { return began_empty_.contains(node); }

 private:
  struct EmptyMachine {
    std::string address;
    std::vector<std::string> listed;
    std::optional<identity::Founding> founding;  // while its process waits for a cluster
    std::vector<identity::Founding::Answer> answers;
  };
  // What a node knows during one run.
  struct Run {
    std::optional<replica::AddressBook> book;
    std::vector<raft::Member> members;
    std::vector<raft::Member> links;
    std::set<raft::NodeId> linked;
    bool told_to_be_member = false;
  };

  void start(EmptyMachine& machine);
  void ask_next(EmptyMachine& machine);
  identity::Founding::Answer answer_of(const std::string& address);
  void end_round(EmptyMachine& machine);

  void look(Node& node);
  void search(Node& node);
  void met(Node& node, Node& other, const std::string& address);
  void update_links(Node& node);

  raft::Member member(raft::NodeId node) const;
  Node* running_at(const std::string& address);
  std::vector<std::string> addresses_in_use();

  Simulation& simulation_;
  World& world_;
  std::list<EmptyMachine> empty_;
  std::map<raft::NodeId, std::string> addresses_;
  std::map<raft::NodeId, Run> runs_;
  std::set<raft::NodeId> began_empty_;
  std::set<raft::NodeId> moved_;
  raft::NodeId wiped_;  // the last one
  uint64_t addresses_made_ = 0;
};

}  // namespace kvorum::sim
