// UserGate: answers one question for each command: may its session run it, as far as users go? The
// command runs, waits until this node's users are new enough to tell, or is refused. Riders and
// writes that have waited ask again. Used by the loop's thread only.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/client/dispatch/admission.h"
#include "server/client/dispatch/answers.h"

namespace kvorum::server {

// A SELECT that was queued applies to the rest of the transaction.
uint32_t database_of(const Session& session);
bool logs_in(const Call& call);
// Whether the command only joins the session's open transaction.
bool queues(const Session& session, const Call& call);

class UserGate {
 public:
  UserGate(NodeServices& node, Answers& answers, Admission& admission, Users& users)
      : node_(node), answers_(answers), admission_(admission), users_(users) {}

  // These return nothing if the command may go on. Otherwise it waits, or has got its error.
  // Finds the user that the session's certificate names.
  std::optional<Verdict> identify(Session& session, const Call& call);
  // For a session that has logged in, or needs no login for this command.
  std::optional<Verdict> admit(Session& session, const Call& call);
  // Logins wait after failed ones. Keys are not qualified.
  std::optional<Verdict> pace_login(Session& session, const Call& call);
  // For a watch, which waits for the cluster's users without a deadline.
  std::optional<Verdict> await_users(Session& session, const Call& call);

  bool needs_login(const Session& session, const Call& call) const;
  // For commands with qualified keys that were admitted under earlier users.
  bool may_still_write(const Session& session, const Call& call) const;
  // The error that replaces the reply of a rider; empty if its user may see the reply.
  std::string rider_refusal(Session& session, const WriteReply& reply);

 private:
  Verdict deny(Session& session, const Call& call, const command::acl::Denial& denial);
  bool lacks_users(const Session& session) const;
  bool must_wait_until_joined(const Session& session, const Call& call) const;
  Verdict wait_until_joined(Session& session, const Call& call);
  bool needs_newest_users(const Session& session, const Call& call) const;
  Verdict wait_for_state(Session& session, const Call& call);
  bool needs_current_users(const Session& session, const Call& call) const;
  bool can_learn_of_users(const Session& session) const;

  NodeServices& node_;
  Answers& answers_;
  Admission& admission_;
  Users& users_;
  std::vector<std::string_view> args_;
};

}  // namespace kvorum::server
