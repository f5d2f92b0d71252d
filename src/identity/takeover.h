// Takeover: the part of identity::Core that carries out RAFT TAKEOVER, one command at a time. It
// asks all members for their standing, collects their promises, and has the most advanced one
// restart as the leader of a new cluster (new_cluster.h).
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "identity/context.h"
#include "identity/promises.h"

namespace kvorum::identity {

class Takeover {
 public:
  Takeover(Context& context, Promises& promises) : context_(context), promises_(promises) {}

  void request(Ticket ticket, TakeoverRequest request);

 private:
  struct Command {
    Ticket ticket = 0;
    TakeoverRequest request;
    UnixMillis decided_at = 0;

    Monotonic asked_at{0};                       // when the survey began
    std::vector<raft::Member> expected = {};     // each member, at each address where it may be
    std::map<std::string, Answer> answers = {};  // by address
    std::vector<Standing> standings = {};
    std::map<raft::NodeId, std::string> found_at = {};
    TakeoverPlan plan = {};
    TakeoverReport report = {};
  };

  // A confirmed command has found a majority that can elect nobody.
  struct Deadlock {
    std::map<raft::NodeId, raft::EntryId> log_ends;
    Monotonic since{0};
  };

  Command& current() { return commands_.front(); }
  void begin();
  void survey(const std::vector<raft::Member>& members);
  void take_standings();
  Status check_answers();
  Status make_plan();
  Status check_deadlock_has_lasted();
  void collect_promise(size_t place);
  void hand_to_leader();
  void tell(raft::NodeId member, std::string question, const Context::Next& next);
  void end(Result<TakeoverReport> report);

  Context& context_;
  Promises& promises_;
  std::deque<Command> commands_;  // one for each client that waits
  std::optional<Deadlock> deadlock_;
};

}  // namespace kvorum::identity
