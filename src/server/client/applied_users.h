// The record of which configured users a node has applied. Its next start applies only what differs
// from this record, so that changes by ACL commands stay. Any thread.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "command/acl/stored_users.h"
#include "command/table.h"
#include "config/config.h"
#include "config/runtime_settings.h"

namespace kvorum::server {

using UserHashes = std::map<std::string, std::string>;  // by the name of the user

// The record once `configured` is applied. It always has the default user.
UserHashes hashes_of_users(const Config& config, command::acl::StoredUsers configured);
// Nothing if no record was ever saved in the data folder.
std::optional<UserHashes> read_applied_users(const std::string& folder);
Status save_applied_users(const std::string& folder, const UserHashes& hashes);

// Call this after the node itself has written its users to acl.file or to its redis.conf.
Status note_written_users(const RuntimeSettings& settings, const command::CommandTable& table);

}  // namespace kvorum::server
