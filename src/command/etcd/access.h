// How the key patterns of a user apply to etcd's commands. As in etcd, a request is refused unless
// the user may use every key that it could concern, so no response is ever filtered.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "command/acl/user.h"
#include "state/mvcc/reader.h"

namespace kvorum::command::mvcc {

// Where the first range begins that the argument of a command names, but the patterns do not allow.
std::optional<std::string> denied_key(const acl::Patterns& allowed, const CommandSpec& spec,
                                      std::string_view argument);

// Whether the user of the running command has this access to each key of the lease.
bool may_use_leased_keys(Reader& reader, int64_t lease, acl::Access access);
// Whether it may renew the lease or add keys to it. That is so if it may write the first key, which
// takes the same time for any number of keys.
bool may_share_lease(Reader& reader, int64_t lease);

}  // namespace kvorum::command::mvcc
