// Referee: checks what must hold between the clusters of a fleet. It keeps its own record of where
// each one comes from. Throws Violation.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "identity/new_cluster.h"
#include "tests/sim/fleet/folder.h"

namespace kvorum::sim::fleet {

class Fleet;
class Machine;

class Referee {
 public:
  explicit Referee(Fleet& fleet);

  // An operator asks `asked` for a takeover that keeps `promised`. False if it could be mistaken
  // for another one.
  bool confirms(const Machine& asked, Writes promised, bool gives_up);
  void command_ended(const Machine& asked);
  void refused_survey(const Machine& asker, const Machine& refuser);
  void founded(const Machine& founder);
  void descended(const Machine& founder, const identity::TakeoverPlan& plan,
                 identity::Origin origin);
  // `own`: the machine has committed the entry as the leader.
  void applied(Machine& machine, const raft::Entry& entry, bool own);
  // Clients may take a while to find a new cluster.
  bool has_clients(const Machine& machine) const;
  void admitted_write(const Machine& leader);
  // Whether the operators want the machine's cluster to stop for `rival`. It then may.
  bool decides_against(const Machine& machine, const std::string& rival);
  void stops_for_good(const Machine& machine);
  // Call this regularly.
  void look();

  // The leaders that have just acknowledged a write, one for each cluster.
  std::vector<Machine*> serving() const;
  // The cluster with data that an operator wants to keep: the latest one that has served and
  // was not stopped, in the oldest lineage. Empty if there is none.
  std::string best_cluster() const;
  // Whether an older lineage may still have data.
  bool was_founded_by_mistake(const std::string& cluster) const;

 private:
  struct Confirmation {
    Writes promised;
    bool gives_up = false;
    bool leader_answered = false;
  };
  struct Cluster {
    Time lineage = 0;  // when its first ancestor was founded
    UnixMillis decided_at = 0;
    bool established = false;
    Writes kept = {};  // everything that it began with or has acknowledged
    std::vector<std::string> ancestors = {};
    Time clients_from = 0;
    bool admitted = false;  // a client's write, which may have been lost
    bool accepted = false;  // and acknowledged one
    enum class Fate : uint8_t { kGoesOn, kYielded, kReplaced } fate = Fate::kGoesOn;
    Machine* leader = nullptr;
    Time served_at = 0;
    std::map<raft::Index, std::pair<raft::Term, size_t>> states = {};  // with the count of writes
  };

  bool may_stand_side_by_side(const Machine& one, const Machine& other) const;
  bool raises_alert(const std::string& cluster, const std::string& rival) const;
  bool reach_each_other(const Machine& one, const Machine& other) const;

  Fleet& fleet_;
  World& world_;
  std::map<std::string, Cluster> clusters_;
  std::map<UnixMillis, Confirmation> confirmations_;
  std::map<std::string, Confirmation*> surveying_;  // by the name of the machine
  std::map<std::pair<std::string, std::string>, Time> side_by_side_since_;
};

}  // namespace kvorum::sim::fleet
