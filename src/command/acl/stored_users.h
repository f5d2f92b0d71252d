// The users in the replicated state, and the command in the log that changes them. Clients cannot
// send it: the server makes it from theirs, after it has checked names and hashed passwords.
//
//   USERS SET name rule ...   |   USERS REMOVE name ...   |   USERS REPLACE|INITIAL user ...
//   USERS PASSWORD report      see shared_password.h
//
// INITIAL only applies if there never were any. From then on there is at least the default user.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "command/acl/user.h"
#include "command/spec.h"
#include "storage/store/store.h"

namespace kvorum::command::acl {

inline constexpr FeatureLevel kDatabaseRules = first_level_with(&FeatureLevel::has_database_rules);

// By name; see decode_user().
using StoredUsers = std::map<std::string, std::string, std::less<>>;
StoredUsers read_users(storage::View& view);
// Only those of `names` that exist, and the default user.
StoredUsers read_users(storage::View& view, Args names);
// By the rules of the default user alone, without the shared password.
bool needs_no_login(const StoredUsers& users);
// The default user always exists, and comes with the shared password.
std::optional<User> read_user(storage::View& view, std::string_view name);
// False while each node has only its initial users.
bool has_stored_users(storage::View& view);

// For the cluster settings. A user that is new may have logged in already.
Status store_configured_users(Keyspace& keys, const StoredUsers& users);
void store_shared_password(Keyspace& keys, const std::vector<std::string>& hashes, bool by_command);

std::span<const CommandSpec> stored_user_commands();

}  // namespace kvorum::command::acl
