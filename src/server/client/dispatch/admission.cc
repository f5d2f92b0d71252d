#include "server/client/dispatch/admission.h"

#include <algorithm>

#include "base/logger.h"
#include "command/acl/user.h"
#include "server/client/text.h"
#include "server/client/users/hello.h"
#include "server/client/users/users.h"
#include "server/client/waiting/blocked_writes.h"
#include "server/session/authentication.h"

namespace kvorum::server {

namespace {

// For what has no event: a login's gate opens, the replay ends, or the leader is lost.
constexpr std::chrono::milliseconds kAdmissionPeriod{100};
constexpr std::chrono::seconds kLoginWaitMax{30};
// A client that has ended its input has probably left, and only takes the place of others.
constexpr std::chrono::seconds kEndedLoginWaitMax{2};

std::optional<Credentials> credentials_of(command::Args args) {
  if (same_word(args[0], "config")) return Credentials{command::acl::kDefaultUser, args.back()};
  if (!same_word(args[0], "auth")) return hello_credentials(args);
  if (args.size() > 3) return std::nullopt;
  return Credentials{args.size() == 3 ? args[1] : command::acl::kDefaultUser, args.back()};
}

}  // namespace

bool Admission::resume(Session& session) {
  const Awaited awaited = session.requests.awaited();
  if (!scheduler_.take_suspended(session)) return false;
  if (awaited == Awaited::kReadPoint) read_points_.check_deadline(session);
  if (session.deadlines.stalled_to > session.input.next) {
    session.deadlines.expire(loop_.request_time(), loop_.request_timeout());
  }
  return true;
}

std::optional<Verdict> Admission::before_read(Session& session, const Call& call) {
  const NodeServices& node = loop_.node;
  if (!may_read(session, node.state, node.clock)) return until_read_point(session, call);
  // The lease is a read point for all that has arrived, so a pipeline needs one look at the clock.
  // A read point also says that the session was checked against the cluster's users.
  if (session.consistency == Consistency::kLease && !session.login.provisional &&
      session.input.command_end > session.read_point.granted_to) {
    session.read_point.granted_to = session.input.received;
  }
  const std::string stale = staleness(session, node.state, node.clock);
  if (stale.empty()) return std::nullopt;
  return answers_.refuse(session, call, stale);
}

std::optional<Verdict> Admission::before_copy(Session& session, const Call& call,
                                              const command::CommandSpec& copier) {
  if (session.input.command_end <= session.read_point.linearizable_to) return std::nullopt;
  if (session.input.command_end > session.deadlines.expired_to) {
    read_points_.wait_linearizable(session);
    return Verdict::kWait;
  }
  if (loop_.node.copy_refused) loop_.node.copy_refused(copier);
  std::string error(ReadPoints::refusal(session));
  if (const command::Waiver* waiver = copier.rules.waiver)
    error.append(". ").append(waiver->advice);
  return refuse(session, call, error);
}

// In a batch, the write would get a whole timeout again. So it only joins one if there is a leader.
std::optional<Verdict> Admission::before_stalled_write(Session& session, const Call& call) {
  const bool has_leader = loop_.node.state.leader_id.load() != 0;
  if (session.input.command_end > session.deadlines.expired_to) {
    return has_leader ? std::nullopt : std::optional(until_read_point(session, call));
  }
  return refuse(session, call,
                has_leader ? "TRYAGAIN the cluster has answered nothing for "
                             "server.request_timeout_ms; nothing was written"
                           : "CLUSTERDOWN there is no leader; nothing was written, try again");
}

std::optional<Verdict> Admission::before_login(Session& session, const Call& call) {
  const std::optional<Credentials> given = credentials_of(call.args);
  if (!given || !users_.are_protected(session)) return std::nullopt;
  FailedLogins& failed = loop_.node.failed_logins;
  Deadlines& own = session.deadlines;
  const Monotonic now = loop_.now();
  if (std::exchange(own.login_end, session.input.command_end) != session.input.command_end) {
    const std::string hash = command::acl::hash_password(given->password);
    FailedLogins::Login login{session.info.address, std::nullopt, hash,
                              users_.is_right(session, given->user, given->password)};
    if (uses_port_password(session)) {
      login.user = "port password";  // it is one password for all names, and no user has a space
    } else if (users_.find(given->user) != nullptr) {
      login.user = given->user;
    }
    own.login = std::make_unique<FailedLogins::Attempt>(failed.begin(login, now));
  }
  if (own.login == nullptr || failed.passes(*own.login, now)) {
    own.login.reset();
    return std::nullopt;
  }
  const bool is_abandoned = session.input.ended && session.port->relays_etcd;
  if (is_abandoned ||
      now - own.login->since >= (session.input.ended ? kEndedLoginWaitMax : kLoginWaitMax)) {
    return answers_.refuse(
        session, call,
        "TRYAGAIN too many failed logins from this address; check the passwords of its clients");
  }
  if (now == own.login->since && failed.should_warn(*own.login, now)) {
    log_warning("client {} {}: its address fails to authenticate again and again; logins wait",
                session.id, session.info.address);
  }
  // All logins look at the same moments, so they keep their order.
  scheduler_.suspend(session, Awaited::kLogin, (now / kAdmissionPeriod + 1) * kAdmissionPeriod);
  return Verdict::kWait;
}

Verdict Admission::until_read_point(Session& session, const Call& call) {
  if (session.input.command_end <= session.deadlines.expired_to) {
    return refuse(session, call, ReadPoints::refusal(session));
  }
  Monotonic until = kNoDeadline;
  if (gives_up(session, call, until)) return Verdict::kDone;
  read_points_.wait(session, until);
  return Verdict::kWait;
}

// Every write in flight ends in time, so this needs no deadline of its own.
Verdict Admission::until_room(Session& session, const Call& call) {
  Monotonic until = kNoDeadline;
  if (gives_up(session, call, until)) return Verdict::kDone;
  scheduler_.suspend(session, Awaited::kRoom, until);
  return Verdict::kWait;
}

Verdict Admission::until_end_of_pause(Session& session) {
  session.deadlines.note_progress();
  scheduler_.suspend(session, Awaited::kEndOfPause, Monotonic(loop_.node.paused_until_ns.load()));
  return Verdict::kWait;
}

Verdict Admission::until_end_of_replay(Session& session) {
  scheduler_.suspend(session, Awaited::kEndOfReplay, loop_.now() + kAdmissionPeriod);
  return Verdict::kWait;
}

Verdict Admission::refuse(Session& session, const Call& call, std::string_view error) {
  // Whatever EXEC replies, the transaction is over.
  if (call.is(command::Role::kExec)) session.end_transaction();
  session.watched.refused |= call.is(command::Role::kWatch);
  return answers_.refuse(session, call, error);
}

// Without a leader, a command may be unable to begin for longer than a blocking one wants to wait,
// or than the client of a pop stays. True: it has ended. Otherwise `until` may say when to ask
// again.
bool Admission::gives_up(Session& session, const Call& call, Monotonic& until) {
  const auto timeout = timeout_of(*call.spec, call.args);
  const bool leaderless = loop_.node.state.leader_id.load() == 0;
  if (!timeout || session.transaction.open) {
    if (!leaderless || !session.input.ended || !session.requests.empty()) return false;
    const auto pops = [](const QueuedCommand& queued) { return is_pop(*queued.spec); };
    const bool is_exec = call.is(command::Role::kExec);
    const bool withdrawn =
        is_exec ? std::ranges::any_of(session.transaction.commands, pops) : is_pop(*call.spec);
    if (!withdrawn || session.silent()) return false;
    if (is_exec) session.end_transaction();
    answers_.output(session).append(kWithdrawnReply);
    return true;
  }
  if (leaderless && session.input.ended) return session.closing = true;
  if (timeout->count() == 0) return false;
  Deadlines& own = session.deadlines;
  if (std::exchange(own.blocking_end, session.input.command_end) != session.input.command_end) {
    own.blocking_until = loop_.now() + *timeout;
  }
  const bool over = loop_.now() >= own.blocking_until;
  until = over ? loop_.now() + kAdmissionPeriod : own.blocking_until;
  if (!over || !leaderless) return false;
  resp::ReplyWriter(answers_.output(session), session.protocol).null_array();
  session.end_skipping();
  return true;
}

}  // namespace kvorum::server
