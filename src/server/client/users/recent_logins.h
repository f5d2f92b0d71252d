// RecentLogins: a login is checked against this node's users, which may be outdated. So it stays
// *recent* until the node knows that it had the cluster's newest users at that moment. Until then,
// it must also be right for all newer users, here and where the session's writes are applied.
// No login waits for this. Part of Users.
#pragma once

#include <cstdint>

#include "command/acl/caller.h"
#include "server/node_services.h"
#include "server/session/session.h"

namespace kvorum::server {

class RecentLogins {
 public:
  explicit RecentLogins(NodeServices& node) : node_(node) {}

  // Call this with the NodeState::shared_version of the loop's users, also just before they change.
  void follow(uint64_t shared_version);
  // The session has logged in, or has connected while it needed no login.
  void note(Session& session, const command::acl::Caller& caller);
  void confirm(Session& session) const;
  // Whether `user`, which has replaced the session's, shows that the login was not right.
  bool is_revoked(Session& session, const command::acl::User& user) const;
  // Asks the leader once for all logins of the turn.
  void finish_turn();

 private:
  NodeServices& node_;
  uint64_t shared_version_ = 0;
  Monotonic current_at_{0};  // no users newer than the loop's were committed at this moment
  bool must_ask_ = false;
};

}  // namespace kvorum::server
