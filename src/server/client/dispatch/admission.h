// Admission: decides about a command that cannot begin, because it needs a read point, room among
// the writes in flight, a leader, or its turn to log in. It is suspended with a deadline, or
// answered if that has passed. Used by the loop's thread only.
#pragma once

#include <optional>

#include "server/client/dispatch/answers.h"
#include "server/client/scheduler/read_points.h"
#include "server/reads/read_rules.h"

namespace kvorum::server {

class Admission {
 public:
  Admission(const LoopContext& loop, Scheduler& scheduler, ReadPoints& read_points,
            const Users& users, Answers& answers)
      : loop_(loop),
        scheduler_(scheduler),
        read_points_(read_points),
        users_(users),
        answers_(answers) {}

  // Call this before the session's input is dispatched. False: its suspended request goes on
  // waiting.
  bool resume(Session& session);

  // These return nullopt if the command may go on.
  std::optional<Verdict> before_read(Session& session, const Call& call);
  // For Needs::kAllWrites. `copier` is the row of the call, or of a command in its transaction.
  std::optional<Verdict> before_copy(Session& session, const Call& call,
                                     const command::CommandSpec& copier);
  std::optional<Verdict> before_write(Session& session, const Call& call) {
    if (session.input.command_end > session.deadlines.stalled_to) return std::nullopt;
    return before_stalled_write(session, call);
  }
  // For AUTH and HELLO, also before MULTI queues them, and for Users::logs_in_by_setting().
  std::optional<Verdict> before_login(Session& session, const Call& call);

  Verdict until_read_point(Session& session, const Call& call);
  Verdict until_room(Session& session, const Call& call);
  Verdict until_end_of_pause(Session& session);
  Verdict until_end_of_replay(Session& session);

 private:
  std::optional<Verdict> before_stalled_write(Session& session, const Call& call);
  Verdict refuse(Session& session, const Call& call, std::string_view error);
  bool gives_up(Session& session, const Call& call, Monotonic& until);

  const LoopContext& loop_;
  Scheduler& scheduler_;
  ReadPoints& read_points_;
  const Users& users_;
  Answers& answers_;
};

}  // namespace kvorum::server
