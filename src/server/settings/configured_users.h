// The users in a node's options: those of acl.file, or the `user` lines of a redis.conf.
#pragma once

#include "command/acl/stored_users.h"
#include "command/table.h"
#include "config/config.h"

namespace kvorum::server {

// Encoded. None if the options name none; otherwise the default user is among them.
Result<command::acl::StoredUsers> read_configured_users(const Config& config,
                                                        const command::CommandTable& table);

}  // namespace kvorum::server
