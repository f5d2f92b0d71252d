// ReadPoints: gets a read point for each suspended request that may not read yet at its consistency
// level. The leader returns a read index, and the request is woken once this node has applied it.
// All requests of a turn share one question. A read point covers the input that had arrived when it
// was asked for, whatever arrives later. So a busy connection is served as well as a quiet one. It
// does no I/O. Used by the loop's thread only.
#pragma once

#include <array>
#include <map>
#include <string_view>
#include <vector>

#include "raft/types.h"
#include "server/client/scheduler/scheduler.h"

namespace kvorum::server {

class ReadPoints {
 public:
  class Host : public Scheduler::Host {
   public:
    // Asks the raft stage, whose answer is passed to answered().
    virtual void ask(uint64_t context, bool lease) = 0;
    // Null if the session has ended.
    virtual Session* find(SessionReference session) = 0;
    // See LoopContext.
    virtual Monotonic request_time() const = 0;
    virtual Monotonic request_timeout() const = 0;
  };
  ReadPoints(Host& host, Scheduler& scheduler) : host_(host), scheduler_(scheduler) {}

  // Suspends the session's current command until it may read, its time is over, or `until`.
  void wait(Session& session, Monotonic until = kNoDeadline) {
    wait(session, until, session.consistency == Consistency::kLease);
  }
  // The same, but the leader must not answer from its lease, whatever the session's level.
  void wait_linearizable(Session& session) { wait(session, kNoDeadline, false); }
  // Call this before a command that has waited is tried again. If its time is over, this moves
  // Deadlines::expired_to.
  void check_deadline(Session& session) const;
  // The error for a read whose time is over.
  static std::string_view refusal(const Session& session);

  // Sends the questions of this turn.
  void finish_turn();
  // A second answer may lower the index. Call Scheduler::applied() afterwards.
  void answered(uint64_t context, bool granted, raft::Index index);
  // Call this regularly. Wakes the requests whose question failed, so that they ask again.
  void tick();

 private:
  struct Asker {
    SessionReference session;
    uint64_t ask = 0;
  };
  struct Question {
    std::vector<Asker> askers;
    bool lease = false;
    bool granted = false;
  };

  void wait(Session& session, Monotonic until, bool lease);
  Session* find(const Asker& asker);
  void end(uint64_t context, bool reached);

  Host& host_;
  Scheduler& scheduler_;
  uint64_t last_ask_ = 0;
  uint64_t last_context_ = 0;
  std::array<std::vector<Asker>, 2> new_askers_;  // of this turn: linearizable, lease
  std::map<uint64_t, Question> questions_;        // by context
  std::vector<Asker> unanswered_;
};

}  // namespace kvorum::server
