// Waits: the sessions of a client loop whose next command can't run yet: because too many writes
// are in flight, because of CLIENT PAUSE, because logins from their address keep failing, or (in
// PendingReads) because a read needs a read point. The command stays in the input and is tried
// again when the wait ends. Also limits how long a deferred reply may take. A session is in at most
// one list here (Session::waits). Used by the loop's thread only.
#pragma once

#include <chrono>
#include <deque>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "server/client/client_context.h"
#include "server/client/waiting/login_queue.h"
#include "server/client/waiting/pending_reads.h"
#include "server/session/loop_context.h"

namespace kvorum::server {

class Waits {
 public:
  Waits(LoopContext& loop, PendingReads& reads) : loop_(loop), reads_(reads), logins_(loop) {}

  // Until there is room for more writes.
  void wait_for_writes(Session& session) { wait(session, congested_); }
  void resume_writes() { resume(congested_); }

  // Until the session's consistency permits the read.
  void wait_for_read_point(Session& session) { reads_.request(session, loop_.patient_now()); }

  // Until CLIENT PAUSE ends or changes.
  void wait_for_unpause(Session& session);
  void unpause() { resume(paused_); }

  // Until FailedLogins lets a login pass.
  LoginQueue& logins() { return logins_; }

  // Whether the session's current command has waited for `timeout` since the first of these calls.
  // If not, the session is resumed then, and regularly until the command has ended.
  bool has_waited(Session& session, std::chrono::milliseconds timeout);

  // Answers a command with an error if it is still unanswered when the disk hangs.
  void limit_time(const Deferred& deferred);

  // Ends the waits that are over. Call it regularly.
  void look_after();

 private:
  template <class List>
  static void wait(Session& session, List& list) {
    // It may ask again whenever input arrives.
    if (!std::exchange(session.waits, true)) list.push_back(session.reference());
  }
  void resume(std::vector<SessionReference>& waiting);
  void resume(const SessionReference& waiting);
  void end_overdue();
  void resume_timed_out();

  LoopContext& loop_;
  PendingReads& reads_;
  std::vector<SessionReference> congested_;
  std::vector<SessionReference> paused_;
  LoginQueue logins_;
  std::deque<std::pair<Monotonic, Deferred>> time_limits_;  // oldest first
  uint64_t disk_steps_ = 0;
  Monotonic disk_worked_at_{0};
  struct Timeout {
    SessionReference session;
    uint64_t command_end = 0;
    Monotonic at{0};
  };
  std::unordered_map<uint64_t, Timeout> timeouts_;  // by CLIENT ID
};

}  // namespace kvorum::server
