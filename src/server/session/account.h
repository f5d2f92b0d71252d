// Account: a user, and what follows from its rules. Immutable; sessions share it.
#pragma once

#include <string>

#include "command/acl/permissions.h"

namespace kvorum::server {

struct Account {
  command::acl::User user = {};
  command::acl::ReadableKeys readable = {};  // see may_see()
  // See checks_permissions_late(): the user without passwords. Empty if all is allowed.
  std::string permissions = {};

  // Whether a connection may use it without AUTH.
  bool is_open() const { return user.enabled && user.any_password; }
  // Null if all is allowed.
  const command::acl::User* restricted() const { return user.is_unrestricted() ? nullptr : &user; }
};

}  // namespace kvorum::server
