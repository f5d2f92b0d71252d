// Authentication of connections, client names, and access to keys.
#pragma once

#include <string_view>

#include "command/acl/caller.h"
#include "server/session/session.h"
#include "state/database.h"

namespace kvorum::server {

// The Redis version that kvorum reports, because some clients choose their behaviour by it.
inline constexpr std::string_view kRedisVersion = "7.4.0";

inline constexpr std::string_view kLoginRequired = "NOAUTH Authentication required.";
inline constexpr std::string_view kWrongPassword =
    "WRONGPASS invalid username-password pair or user is disabled.";
inline constexpr std::string_view kBadClientName =
    "ERR Client names cannot contain spaces, newlines or special characters.";

// Whether a connection has to authenticate before its next command. As in Redis, a connection that
// has not authenticated may continue while no password is required.
inline bool must_authenticate(const Session& session) {
  return !session.login.authenticated && !session.account->is_open();
}

// Whether it logs in with the password of its port, instead of as a user.
inline bool uses_port_password(const Session& session) {
  return session.port->login == PortPolicy::Login::kPassword;
}

// As in Redis, a connection keeps receiving what it asked for while no password was required.
inline bool is_admitted(const Session& session) {
  return session.login.let_in || !must_authenticate(session);
}

// Whether the credentials of a relayed client would no longer be accepted. An HTTP request may
// finish, as it may have changed them itself, but it must not wait or listen.
inline bool has_lapsed_login(const Session& session) {
  using command::acl::Caller;
  const std::string& hash = session.login.password_hash;
  const bool is_etcd_user = session.port->relays_etcd && session.login.authenticated;
  const bool by_certificate = is_etcd_user && hash.empty();
  return (session.port->relays_http || is_etcd_user) &&
         !Caller{.login = by_certificate ? Caller::Login::kCertificate : Caller::Login::kPassword,
                 .password_hash = hash}
              .may_log_in_as(session.account->user);
}

// The caller that the log records for the session's writes (command/acl/caller.h).
inline std::string_view caller_of(const Session& session) {
  if (session.port->login != PortPolicy::Login::kUsers) return command::acl::kNodeAsCaller;
  if (session.login.recent != nullptr) return session.login.recent->caller;
  if (!session.login.authenticated) return session.account->open_caller;
  return session.port->relays_etcd ? session.login.standing_caller : session.account->caller;
}

// Whether a connection may be shown a qualified key: that it exists, that it changes, and what it
// contains. Everything that shows keys which no command of the connection has named must check this
// (README.md, "Who may see which key").
inline bool may_see(const Session& session, std::string_view key) {
  const uint32_t database = command::is_qualified(key) ? command::split_key(key).database : 0;
  const command::acl::Patterns& readable = session.account->readable.in(database);
  return is_admitted(session) &&
         (readable.all || readable.allow(command::shown_key(key), command::acl::kMayRead));
}

bool valid_client_name(std::string_view name);

}  // namespace kvorum::server
