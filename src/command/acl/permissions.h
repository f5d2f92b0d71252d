// What a user may do. check() decides this for every command, also in transactions and scripts.
#pragma once

#include <optional>

#include "command/acl/user.h"
#include "state/denial.h"

namespace kvorum::command::acl {

// `spec` is what `table` has found for the call, whose keys are not qualified. nullopt: allowed.
std::optional<Denial> check(const User& user, const CommandTable& table, const CommandSpec& spec,
                            Args args);

// The keys that the user can read with some command.
Patterns readable_keys(const User& user, const CommandTable& table);
// The keys that the user can read, or write, with one command.
Patterns keys_allowed_with(const User& user, const CommandSpec& spec, Access access);

// Whether everything that `before` allows is still allowed. False if that is not obvious.
bool covers(const Patterns& now, const Patterns& before);
bool covers(const User& now, const User& before, const CommandTable& table);

}  // namespace kvorum::command::acl
