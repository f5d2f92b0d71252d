// The settings below FeatureLevel::has_settings(), where each has its own command in the log. They
// are needed during an upgrade, and once more behind it, because only they can tell whether the
// options of that start were edited.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/feature_level.h"
#include "command/settings/settings_ledger.h"
#include "server/node_services.h"

namespace kvorum::server {

using LoggedCommands = std::vector<std::vector<std::string>>;

// For the node's start, and for `wanted` behind it. `joins`: this run began outside of a cluster.
LoggedCommands earlier_commands(const NodeServices& node, storage::View& view, bool joins,
                                const command::Settings& wanted);
// Whether the state has the node's options from a start at an earlier level.
bool has_earlier_start(const NodeServices& node, storage::View& view);

// A single node in place of Redis has a record of the users in its options.
bool has_users_record(const Config& config);
// The users with the edits since that record; nothing if there are none.
std::optional<command::acl::StoredUsers> users_after_earlier_edits(const NodeServices& node,
                                                                   storage::View& view);
// Call this when the cluster has `users`. From that level on, it removes the record.
void update_earlier_record(const Config& config, FeatureLevel level,
                           const command::Settings& users);

}  // namespace kvorum::server
