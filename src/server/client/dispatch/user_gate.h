// UserGate: answers one question for each command: may its session run it, as far as users go? The
// command runs, waits until this node's users are new enough to tell, or is refused. Used by the
// loop's thread only.
#pragma once

#include <optional>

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

  // Both return nothing if the command may go on. Otherwise it waits, or has got its error.
  // Finds the user that the session's certificate names.
  std::optional<Verdict> identify(Session& session, const Call& call);
  // For a session that has logged in, or needs no login for this command.
  std::optional<Verdict> admit(Session& session, const Call& call);

 private:
  Verdict deny(Session& session, const Call& call, const command::acl::Denial& denial);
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
};

}  // namespace kvorum::server
