#include "server/client/waiting/login_queue.h"

#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "base/logger.h"
#include "command/acl/user.h"
#include "server/client/hello.h"
#include "server/client/text.h"
#include "server/client/users.h"
#include "server/session/authentication.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::seconds kLoginWaitMax{30};
// A client that has ended its input has probably left, and only takes the turn of others.
constexpr std::chrono::seconds kEndedLoginWaitMax{2};

std::optional<Credentials> credentials_of(command::Args args) {
  if (same_word(args[0], "config")) return Credentials{command::acl::kDefaultUser, args.back()};
  if (!same_word(args[0], "auth")) return hello_credentials(args);
  if (args.size() > 3) return std::nullopt;
  return Credentials{args.size() == 3 ? args[1] : command::acl::kDefaultUser, args.back()};
}

}  // namespace

LoginTurn LoginQueue::ask(Session& session, const Users& users, command::Args args) {
  if (session.login_end == session.input.command_end) return session.login_turn;
  const std::optional<Credentials> given = credentials_of(args);
  if (!given || !users.are_protected(session)) return LoginTurn::kNow;
  const std::string hash = command::acl::hash_password(given->password);
  FailedLogins::Login login{session.address, std::nullopt, hash,
                            users.is_right(session, given->user, given->password)};
  if (uses_port_password(session)) {
    login.user = "port password";  // it is one password for all names, and no user has a space
  } else if (users.find(given->user) != nullptr) {
    login.user = given->user;
  }
  FailedLogins& failed = loop_.node.failed_logins;
  FailedLogins::Attempt attempt = failed.begin(login, loop_.now());
  if (failed.passes(attempt, loop_.now())) return LoginTurn::kNow;
  if (failed.should_warn(attempt, loop_.now())) {
    log_warning("client {} {}: its address fails to authenticate again and again; logins wait",
                session.id, session.address);
  }
  waiting_.push_back({session.reference(), attempt});
  session.waits = true;
  session.login_end = session.input.command_end;
  return session.login_turn = LoginTurn::kLater;
}

bool LoginQueue::ends_wait(Waiting& waiting) {
  Session* session = loop_.sessions.find(waiting.session);
  if (session == nullptr) return true;
  if (loop_.node.failed_logins.passes(waiting.attempt, loop_.now())) {
    session->login_turn = LoginTurn::kNow;
  } else if (loop_.now() - waiting.attempt.since >=
             (session->input_ended ? kEndedLoginWaitMax : kLoginWaitMax)) {
    session->login_turn = LoginTurn::kNever;
  } else {
    return false;
  }
  session->waits = session->paused = false;
  session->resume(loop_.now());
  return true;
}

void LoginQueue::look_after() {
  for (Waiting& waiting : std::exchange(waiting_, {})) {
    if (!ends_wait(waiting)) waiting_.push_back(waiting);
  }
}

}  // namespace kvorum::server
