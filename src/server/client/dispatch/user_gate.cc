#include "server/client/dispatch/user_gate.h"

#include <algorithm>

#include "command/acl/permissions.h"
#include "command/qualified_command.h"
#include "server/client/dispatch/transactions.h"
#include "server/client/users/hello.h"
#include "server/client/users/users.h"
#include "server/reads/read_rules.h"
#include "server/session/authentication.h"
#include "server/settings/option_settings.h"
#include "server/watch/watch_channel.h"
#include "state/database.h"

namespace kvorum::server {

namespace {

using command::CommandSpec;
using command::Role;

bool concerns_messages(const Call& call) {
  return changes_subscriptions(*call.spec) && std::ranges::none_of(call.args, is_watch_channel);
}

// Most joins take milliseconds. But commands that are made to work without a leader never wait for
// one.
bool waits_while_joining(const CommandSpec& spec, Consistency consistency) {
  const bool is_eventual_read =
      consistency == Consistency::kEventual && has_flag(spec, command::kFlagReadOnly);
  return !is_eventual_read && spec.role != Role::kTakeover;
}

}  // namespace

uint32_t database_of(const Session& session) {
  return session.transaction.database.value_or(session.database);
}

bool queues(const Session& session, const Call& call) {
  return session.transaction.open && !call.spec->rules.never_queued;
}

bool logs_in(const Call& call) {
  return call.is(Role::kAuth) || (call.is(Role::kHello) && call.args.size() > 2);
}

std::optional<Verdict> UserGate::admit(Session& session, const Call& call) {
  const bool serves_data = session.port->serves_data();
  if (serves_data && must_wait_until_joined(session, call)) return wait_until_joined(session, call);
  if (users_.are_outdated() && needs_newest_users(session, call)) {
    return session.requests.empty() ? wait_for_state(session, call) : Verdict::kWait;
  }
  if (const auto denial = users_.check(session, *call.spec, call.args, database_of(session)))
    return deny(session, call, *denial);
  if (!serves_data || !needs_current_users(session, call)) return std::nullopt;
  return session.requests.empty() ? admission_.until_read_point(session, call) : Verdict::kWait;
}

bool UserGate::needs_login(const Session& session, const Call& call) const {
  const CommandSpec& spec = *call.spec;
  if (!has_flag(spec, command::kFlagNoAuth) && must_authenticate(session) &&
      !users_.logs_in_by_setting(session, spec, call.args)) {
    return true;
  }
  // A link of the etcd port carries the calls of clients that connect later.
  const bool needs_valid_login = may_watch(spec) || has_flag(spec, command::kFlagBlocking) ||
                                 (session.port->relays_etcd && !logs_in(call));
  return needs_valid_login && has_lapsed_login(session);
}

std::optional<Verdict> UserGate::pace_login(Session& session, const Call& call) {
  if (!logs_in(call) && !users_.logs_in_by_setting(session, *call.spec, call.args)) {
    return std::nullopt;
  }
  return admission_.before_login(session, call);
}

std::optional<Verdict> UserGate::await_users(Session& session, const Call& call) {
  if (!lacks_users(session)) return std::nullopt;
  return admission_.until_read_point(session, call);
}

bool UserGate::may_still_write(const Session& session, const Call& call) const {
  return !session.closing && !must_authenticate(session) &&
         !users_.check(session, *call.spec, command::shown_command(*call.spec, call.args),
                       session.database);
}

// The read was checked against users that may have been older than the state that it saw.
std::string UserGate::rider_refusal(Session& session, const WriteReply& reply) {
  const command::acl::User& user = session.account->user;
  const bool is_deleted = !user.enabled && user.name.empty();
  if (is_deleted || !is_admitted(session)) return std::string(kLoginRequired);
  if (session.account->restricted() == nullptr) return {};
  const command::Rider& rider = (*reply.riders)[reply.rider];
  if (rider.user && rider.user.get() == session.account->in_scripts()) return {};
  for (size_t number = rider.first; number < rider.end; ++number) {
    const CommandSpec& spec = reply.riders->command(number, args_);
    const uint32_t database = command::split_key(args_[0]).database;
    if (const auto denied =
            users_.check(session, spec, command::shown_command(spec, args_), database)) {
      users_.note_denial(session, user.name, *denied);
      return "NOPERM " + denied->text(user.name);
    }
    const bool finds_keys = runs_script(spec) || spec.role == Role::kListing;
    if (finds_keys && !(rider.user && command::acl::covers(user, *rider.user, node_.table))) {
      return "TRYAGAIN the user's permissions have changed; nothing was read, try again";
    }
  }
  return {};
}

Verdict UserGate::deny(Session& session, const Call& call, const command::acl::Denial& denial) {
  const std::string& user = session.account->user.name;
  users_.note_denial(session, user, denial);
  const bool of_option = denial.reason == command::acl::Denial::Reason::kSortOption;
  const std::string error = (of_option ? "ERR " : "NOPERM ") + denial.text(user);
  session.watched.refused |= call.is(Role::kWatch);
  return answers_.refuse(session, call,
                         call.is(Role::kExec) ? abort_transaction(session, error) : error);
}

// A read point also shows that the node has the cluster's state.
bool UserGate::lacks_users(const Session& session) const {
  return users_.are_preliminary() && session.input.command_end > session.read_point.granted_to;
}

bool UserGate::must_wait_until_joined(const Session& session, const Call& call) const {
  if (!lacks_users(session)) return false;
  // Unless the node's own options have a password, there is nothing to compare a login with.
  const bool has_password =
      call.is(Role::kAuth) || (call.is(Role::kHello) && hello_credentials(call.args));
  return !call.spec->rules.while_joining || (has_password && !users_.are_protected(session));
}

Verdict UserGate::wait_until_joined(Session& session, const Call& call) {
  if (!session.requests.empty()) return Verdict::kWait;
  if (!waits_while_joining(*call.spec, session.consistency)) {
    const std::string stale = staleness(session, node_.state, node_.clock);
    return answers_.refuse(session, call, stale.empty() ? replica::kStillJoining : stale);
  }
  return wait_for_state(session, call);
}

// The commands that a joining node answers reveal no data, and show why this node lags. A takeover
// is refused while there is a leader.
bool UserGate::needs_newest_users(const Session& session, const Call& call) const {
  // Such a node serves no data, and its operator must be able to log in to see why.
  const bool joining = users_.are_preliminary();
  return session.port->login == PortPolicy::Login::kUsers &&
         session.input.command_end > session.read_point.granted_to && !call.is(Role::kTakeover) &&
         (!call.spec->rules.while_joining || (logs_in(call) && !joining));
}

Verdict UserGate::wait_for_state(Session& session, const Call& call) {
  // Clients do not repeat a subscription that has failed, so it waits as long as a leader answers.
  if (concerns_messages(call) && !session.input.ended && session.read_point.answered) {
    session.deadlines.note_progress();
  }
  const Verdict verdict = admission_.until_read_point(session, call);
  // Clients that ignore a failed SELECT would go on in the wrong database.
  session.closing |= verdict == Verdict::kDone && call.is(Role::kSelect);
  return verdict;
}

// Whether the command must wait for a read point, because this node's users may be outdated. A node
// that has just started must not pass on the writes of strangers. A user that was just created on
// another node must be able to log in.
bool UserGate::needs_current_users(const Session& session, const Call& call) const {
  if (session.input.command_end <= session.read_point.granted_to) return false;
  // Another member may just have been given this password (Users::logs_in_by_setting).
  if (session.login.recent != nullptr &&
      sets_setting(*call.spec, call.args, command::setting::kPassword) &&
      users_.shares_password() && !queues(session, call) && can_learn_of_users(session)) {
    return true;
  }
  if (!logs_in(call)) {
    if (!session.login.provisional || queues(session, call)) return false;
    return call.spec->rules.needs == command::Needs::kLeader || call.is(Role::kExec) ||
           is_write(*call.spec) || call.is(Role::kChangesUsers) ||
           sets_setting(*call.spec, call.args);
  }
  if (call.is(Role::kAuth) && call.args.size() == 2) {
    return can_learn_of_users(session) &&
           (!users_.are_protected(session) ||
            !users_.is_right(session, command::acl::kDefaultUser, call.args[1]));
  }
  const size_t name_at = call.is(Role::kAuth) ? 1 : 3;
  return call.args.size() > name_at + 1 && can_learn_of_users(session) &&
         !users_.is_right(session, call.args[name_at], call.args[name_at + 1]);
}

// Whether a read point could bring users that this node lacks.
bool UserGate::can_learn_of_users(const Session& session) const {
  const ReadPoint& point = session.read_point;
  return node_.state.leader_id.load() != 0 && !node_.state.loading.active() &&
         session.input.command_end > std::max(point.granted_to, session.deadlines.expired_to) &&
         !lease_covers_view(node_.state, node_.clock);
}

// The certificate names no user that this node knows, but the cluster may have one. Clients give
// up after NOAUTH, so a node that cannot tell yet asks them to try again.
std::optional<Verdict> UserGate::identify(Session& session, const Call& call) {
  if (!session.login.certificate_pending || call.spec == nullptr) return std::nullopt;
  if (can_learn_of_users(session)) {
    return session.requests.empty() ? admission_.until_read_point(session, call) : Verdict::kWait;
  }
  if (knows_the_cluster(node_.state) && !users_.are_preliminary()) {
    users_.give_up_certificate(session);
  } else if (must_authenticate(session) && !logs_in(call)) {
    return answers_.refuse(session, call,
                           "LOADING this node does not have the cluster's users yet; try again");
  }
  return std::nullopt;
}

}  // namespace kvorum::server
