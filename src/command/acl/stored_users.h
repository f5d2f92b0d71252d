// The users in the replicated state, and the command in the log that changes them. Clients cannot
// send it: the server makes it from theirs, after it has checked names and hashed passwords.
//
//   USERS SET name rule ...   |   USERS REMOVE name ...   |   USERS REPLACE|INITIAL user ...
//
// INITIAL only applies if there never were any. From then on there is at least the default user.
#pragma once

#include <map>
#include <span>
#include <string>

#include "command/spec.h"
#include "storage/store/store.h"

namespace kvorum::command::acl {

inline constexpr FeatureLevel kDatabaseRules = first_level_with(&FeatureLevel::has_database_rules);

// By name; see decode_user().
using StoredUsers = std::map<std::string, std::string, std::less<>>;
StoredUsers read_users(storage::View& view);

std::span<const CommandSpec> stored_user_commands();

}  // namespace kvorum::command::acl
