#include "server/client/dispatch/holds.h"

#include <algorithm>
#include <string>

#include "server/client/waiting/blocked_writes.h"
#include "server/client/write_batcher.h"

namespace kvorum::server {

std::optional<Verdict> Holds::before_read(Session& session, const Call& call) {
  if (!may_read(session, node_.state, node_.clock)) return until_read_point(session, call);
  // The lease is a read point for all that has arrived, so a pipeline needs one look at the clock.
  // A read point also says that the session was checked against the cluster's users.
  if (session.consistency == Consistency::kLease && !session.provisional &&
      session.input.command_end > session.read_point.granted_to) {
    session.read_point.granted_to = session.input.received;
  }
  const std::string stale = staleness(session, node_.state, node_.clock);
  if (stale.empty()) return std::nullopt;
  return answers_.refuse(session, call, stale);
}

// A read that may not run yet waits for its read point, and is refused if this takes too long.
Verdict Holds::until_read_point(Session& session, const Call& call) {
  if (session.input.command_end > session.read_point.refused_to) {
    if (times_out(session, call)) return Verdict::kDone;
    waits_.wait_for_read_point(session);
    return Verdict::kWait;
  }
  // Whatever EXEC replies, the transaction is over.
  if (call.is(command::Role::kExec)) session.end_transaction();
  session.watch_refused |= call.is(command::Role::kWatch);
  return answers_.refuse(session, call, session.read_point.refusal);
}

Verdict Holds::until_room(Session& session, const Call& call) {
  if (times_out(session, call)) return Verdict::kDone;
  waits_.wait_for_writes(session);
  return Verdict::kWait;
}

// For a command that cannot even begin. Without a leader that may last longer than a blocking
// command wants to wait, or than the client of a pop stays. True: the command was answered.
bool Holds::times_out(Session& session, const Call& call) {
  const auto timeout = timeout_of(*call.spec, call.args);
  const bool leaderless = node_.state.leader_id.load() == 0;
  if (!timeout || session.transaction.open) {
    if (!leaderless || !session.input_ended || !session.requests.empty()) return false;
    const auto pops = [](const QueuedCommand& queued) { return is_pop(*queued.spec); };
    const bool is_exec = call.is(command::Role::kExec);
    const bool withdrawn =
        is_exec ? std::ranges::any_of(session.transaction.commands, pops) : is_pop(*call.spec);
    if (!withdrawn || session.silent()) return false;
    if (is_exec) session.end_transaction();
    answers_.output(session).append(kWithdrawnReply);
    return true;
  }
  const bool over = timeout->count() > 0 && waits_.has_waited(session, *timeout);
  if (!leaderless || !(over || session.input_ended)) return false;
  resp::ReplyWriter(answers_.output(session), session.protocol).null_array();
  session.end_skipping();
  return true;
}

}  // namespace kvorum::server
