// Account: a user, and what follows from its rules. Immutable; sessions share it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "command/acl/permissions.h"

namespace kvorum::server {

// A login that is not confirmed yet (RecentLogins).
struct RecentLogin {
  Monotonic at{0};
  std::string caller = {};
  // Its own change of the users is under way, whose outcome shows whether the login was right.
  bool changes_users = false;
};

// How a session came to its account. Users owns it.
struct LoginState {
  bool authenticated = false;
  bool let_in = false;  // it sent commands while no password was required
  // It connected while this node did not know yet whether the cluster requires a password.
  bool provisional = false;
  bool certificate_pending = false;  // its certificate may still log it in
  std::unique_ptr<RecentLogin> recent;
  std::string password_hash;  // only for has_lapsed_login(); empty if it gave no password
  // For a link of the etcd port, an encoded acl::Caller. Its login must be right for each write.
  std::string standing_caller;
  // FETCHALL leaves out what the user may not read. So a copy that a watch continues is outdated
  // once the user may read more or less.
  enum class Listing : uint8_t { kNone, kCurrent, kOutdated };
  Listing listing = Listing::kNone;
};

struct Account {
  command::acl::User user = {};
  command::acl::ReadableKeys readable = {};  // see may_see()
  // What its scripts may do: the user without passwords and renamed commands. Nothing if all is
  // allowed.
  std::optional<command::acl::User> script_user = {};
  // The same, encoded for the log: see checks_permissions_late().
  std::string permissions = {};
  // For the log: an acl::Caller whose login is confirmed, and one that has not logged in.
  std::string caller = {};
  std::string open_caller = {};

  // Whether a connection may use it without AUTH.
  bool is_open() const { return user.enabled && user.any_password; }
  // Null if all is allowed.
  const command::acl::User* restricted() const { return user.is_unrestricted() ? nullptr : &user; }
  const command::acl::User* in_scripts() const { return script_user ? &*script_user : nullptr; }
};

}  // namespace kvorum::server
