// LoginQueue: the sessions of a client loop whose AUTH or HELLO waits at a gate of FailedLogins.
// The command stays in the input. Used by the loop's thread only.
#pragma once

#include <vector>

#include "command/spec.h"
#include "server/failed_logins.h"
#include "server/session/loop_context.h"

namespace kvorum::server {

class Users;

inline constexpr std::string_view kTooManyLogins =
    "TRYAGAIN too many failed logins from this address; check the passwords of its clients";

class LoginQueue {
 public:
  explicit LoginQueue(LoopContext& loop) : loop_(loop) {}

  // Call this before a login runs or is queued by MULTI. `args` are those of AUTH or HELLO, or of
  // a CONFIG SET with Users::logs_in_by_setting().
  LoginTurn ask(Session& session, const Users& users, command::Args args);
  // Resumes the sessions whose wait is over. Call it regularly.
  void look_after();

 private:
  struct Waiting {
    SessionReference session;
    FailedLogins::Attempt attempt;
  };

  bool ends_wait(Waiting& waiting);

  LoopContext& loop_;
  std::vector<Waiting> waiting_;  // the oldest first
};

}  // namespace kvorum::server
