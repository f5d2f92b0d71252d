// ScatterGather: questions of a client loop to the loops of all members, such as who has subscribed
// to a channel. They need no leader. A member that does not answer in time is left out, and is not
// waited for again until it has answered. Used by the loop's thread only.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <set>

#include "base/clock.h"
#include "raft/types.h"
#include "server/channel/note.h"
#include "server/client/cluster/query_answers.h"

namespace kvorum::server {

// Passes NoteKind::kQuestion or kAnswer on to its loop. Any thread. A node whose loops do
// not run yet gives an empty answer.
void pass_query_note(Loops& loops, bool running, raft::NodeId from, const Note& note);

class ScatterGather {
 public:
  explicit ScatterGather(ClusterParts& loop);

  // `done` may be called before this returns.
  void ask_others(const QueryWords& question, QueryDone done);
  // For a command of this session. Other members are only asked if it was checked against the
  // cluster's users.
  void ask_others(const Session& session, const QueryWords& question, QueryDone done);
  // The same, with this node's answer first.
  void ask_all(const Session& session, const QueryWords& question, QueryDone done);
  // Like ask_others(). But a member that was left out is asked again, for as long as this node
  // runs. `question` gets the time since this call.
  using LateQuestion = std::function<QueryWords(std::chrono::seconds delay)>;
  void ask_until_answered(LateQuestion question, QueryDone done);
  // For an answer that needs an entry. `then` may be called before this returns. A node that was
  // too slow makes nobody wait until it has reached that entry.
  void when_applied(uint64_t index, std::function<void(bool reached)> then);
  void answered(raft::NodeId member, uint64_t number, QueryWords words);
  // Call this regularly.
  void tick();

 private:
  struct Open {
    std::set<raft::NodeId> missing;
    QueryWords answers;
    Monotonic deadline{0};
    QueryDone done;
  };

  struct Owed {
    LateQuestion question;
    Monotonic asked_at{0};
    std::map<raft::NodeId, Monotonic> next_tries;  // by the members that have not answered
  };

  void repeat_owed();
  void send(raft::NodeId member, uint64_t number, const QueryWords& question);
  void finish(uint64_t number);

  ClusterParts& loop_;
  uint64_t next_number_;  // starts at random, because answers may outlive a restart
  std::map<uint64_t, Open> open_;
  std::map<uint64_t, Owed> owed_;
  std::set<raft::NodeId> silent_;
  uint64_t missed_index_ = 0;
};

}  // namespace kvorum::server
