// What a user may do. check() decides this for every command, also in transactions and scripts.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "command/acl/user.h"
#include "state/denial.h"

namespace kvorum::command::acl {

// `spec` is what `table` has found for the call, whose keys are not qualified. `database` is the
// selected one. nullopt: allowed.
std::optional<Denial> check(const User& user, const CommandTable& table, const CommandSpec& spec,
                            Args args, uint32_t database);

// The keys that the user can read with some command.
struct ReadableKeys {
  // Only one if it holds for all databases.
  std::vector<Patterns> by_database = std::vector<Patterns>(1);

  const Patterns& in(uint32_t database) const {
    return by_database[database < by_database.size() ? database : 0];
  }
  bool all() const { return std::ranges::all_of(by_database, &Patterns::all); }
};
ReadableKeys readable_keys(const User& user, const CommandTable& table);
// The keys that the user can read, or write, with one command.
Patterns keys_allowed_with(const User& user, const CommandSpec& spec, Access access,
                           uint32_t database);
// Whether the user can read all keys of all databases with one command.
bool reads_everything_with(const User& user, const CommandSpec& spec);

// Whether everything that `before` allows is still allowed. False if that is not obvious.
bool covers(const Patterns& now, const Patterns& before);
bool covers(const ReadableKeys& now, const ReadableKeys& before);
bool covers(const User& now, const User& before, const CommandTable& table);

}  // namespace kvorum::command::acl
