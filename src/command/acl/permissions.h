// What a user may do. check() decides this for every command, also in transactions and scripts.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "command/acl/database_access.h"
#include "command/acl/user.h"
#include "state/denial.h"
#include "storage/store/store.h"

namespace kvorum::command::acl {

// `spec` is what `table` has found for the call, whose keys are not qualified. nullopt: allowed.
std::optional<Denial> check(const User& user, const CommandTable& table, const CommandSpec& spec,
                            Args args, SelectedDatabase database);

// The keys that the user can read with some command.
struct ReadableKeys {
  std::map<uint32_t, Patterns> in_named;  // in the databases that the user's rules name
  Patterns elsewhere;
  // Those of them whose content it can read if they have a type. Empty if the type never matters.
  std::vector<ReadableKeys> by_type = {};

  const ReadableKeys& as(storage::ValueType type) const {
    return by_type.empty() ? *this : by_type[static_cast<size_t>(type)];
  }
  const Patterns& in(uint32_t database) const {
    const auto found = in_named.find(database);
    return found == in_named.end() ? elsewhere : found->second;
  }
  // What a user can read elsewhere, it can also read in the named databases.
  bool all() const { return elsewhere.all; }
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
