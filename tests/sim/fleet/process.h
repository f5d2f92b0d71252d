// Process: one run of a node in a fleet. It hosts identity::Core as server::IdentityHost does, and
// stands in for the peer port: dialling, the handshake and questions.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "identity/core.h"
#include "tests/sim/fleet/consensus.h"
#include "tests/sim/fleet/machine.h"

namespace kvorum::sim::fleet {

class Process {
 public:
  using Reported = std::function<void(const Result<identity::TakeoverReport>&)>;

  Process(Fleet& fleet, Machine& machine, identity::Options options, identity::Stored stored);

  // The actions that a call causes are carried out within a tick.
  identity::Core& core() { return core_; }
  // Null while the folder is empty.
  Consensus* consensus() const { return consensus_.get(); }
  // Null unless the link is up.
  Machine* linked_machine(raft::NodeId node) const;
  bool lists(const Machine& other) const;
  // As at /ready.
  bool is_ready() const;
  void take_over(const identity::TakeoverRequest& request, Reported reported);

 private:
  struct Link {
    Machine* machine = nullptr;
    uint64_t run = 0;
    bool operator==(const Link&) const = default;
  };
  using Answered = std::function<void(const identity::Answer&)>;

  void tick();
  // Calls the core with fresh facts.
  void step(const std::function<void()>& input);
  void carry_out_actions();
  void finish(Time delay, identity::Ticket ticket, identity::Answer outcome);
  void dial_all();
  Machine* dial(const raft::Member& member);
  void asked(const identity::Words& words, Answered answered);

  void carry_out(const identity::Ask& ask);
  void carry_out(const identity::Change& change);
  void carry_out(const identity::Save& save);
  void carry_out(const identity::Reply& reply);
  void carry_out(const identity::Report& report);
  template <class End>
  void carry_out(const End& end) {
    machine_.end(end);
  }

  Fleet& fleet_;
  World& world_;
  Machine& machine_;
  const std::vector<std::string> listed_;
  identity::Core core_;
  std::unique_ptr<Consensus> consensus_;
  std::map<raft::NodeId, Link> links_;
  uint64_t ticks_ = 0;
  Time saves_end_ = 0;
  identity::Ticket last_ticket_ = 0;
  std::map<identity::Ticket, Answered> replies_;
  std::map<identity::Ticket, Reported> reports_;
};

}  // namespace kvorum::sim::fleet
