// The users version counts the changes to the users since feature level 11. A batch names the
// version under which its node has checked it. If that is outdated when the batch is executed, each
// item is checked again, so a member that lags cannot pass on what the cluster has forbidden.
//
//   row = kAfterBodies "V"        -> version:varint
//       | kAfterBodies "V:" name  -> created:varint rules:varint
//                                    the versions that created the user and last changed what it
//                                    may do; both are 0 without the row
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "command/acl/stored_users.h"
#include "command/batch.h"
#include "command/table.h"
#include "state/keyspace.h"

namespace kvorum::command::acl {

uint64_t users_version(storage::View& view);

// The users that were added, changed or removed after `version`, perhaps repeated. nullopt: the
// state no longer knows, or they are many.
std::optional<std::vector<std::string>> users_changed_after(storage::View& view, uint64_t version);

// Call this for each change of the stored users. Configured users may have logged in before they
// were stored.
void count_change_of_users(Keyspace& keys, const StoredUsers& before, const StoredUsers& after,
                           bool are_configured);
// Call this for each change of the shared password. Returns the new version.
uint64_t raise_users_version(Keyspace& keys);

struct SecondCheck {
  std::string refusal = {};  // an error reply; empty if the item may run
  // Not null: what the item's scripts may do, instead of the permissions that it carries.
  std::shared_ptr<const User> script_user = {};
};
// For the item that `batch` has read last, if the batch names another version than the state has.
// The keys of `commands` are qualified.
SecondCheck check_again(Keyspace& keys, const CommandTable& table, const BatchReader& batch,
                        std::span<const std::vector<std::string_view>> commands);

}  // namespace kvorum::command::acl
