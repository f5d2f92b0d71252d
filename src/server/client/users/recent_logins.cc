#include "server/client/users/recent_logins.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "replica/raft_stage.h"
#include "server/reads/read_rules.h"

namespace kvorum::server {

void RecentLogins::follow(uint64_t shared_version) {
  const replica::NodeState& state = node_.state;
  shared_version_ = shared_version;
  current_at_ = std::max(current_at_, state.users.current_at(shared_version, state.shared_version));
}

void RecentLogins::note(Session& session, const command::acl::Caller& caller) {
  const replica::NodeState& state = node_.state;
  if (session.port->relays_etcd) session.login.standing_caller = caller.encode();
  if (lease_covers_view(state, node_.clock) && state.shared_version.load() == shared_version_) {
    return session.login.recent.reset();
  }
  session.login.recent = std::make_unique<RecentLogin>(
      RecentLogin{.at = node_.clock.monotonic(), .caller = caller.encode()});
  must_ask_ = true;
}

void RecentLogins::confirm(Session& session) const {
  // While it changes the users, is_revoked() lets every change pass. The reply decides.
  const RecentLogin* login = session.login.recent.get();
  if (login != nullptr && !login->changes_users && login->at <= current_at_) {
    session.login.recent.reset();
  }
}

bool RecentLogins::is_revoked(Session& session, const command::acl::User& user) const {
  confirm(session);
  const RecentLogin* login = session.login.recent.get();
  return login != nullptr && !login->changes_users &&
         !command::acl::Caller::decode(login->caller).may_log_in_as(user);
}

void RecentLogins::finish_turn() {
  if (std::exchange(must_ask_, false)) node_.raft.post(replica::RaftStage::LoggedIn{});
}

}  // namespace kvorum::server
