// Which keys of a cache belong to the registry, and so are never evicted. Applications use its
// names too, as in services/7. So from feature level 12, a prefix in the rules has one of two
// forms:
//   "services/*"  a member serves these keys on a port, and all of them are reserved
//   "services/"   only the keys that have the form of the registry's own are reserved. Agents and
//                 programs write them whatever ports the members have
// The forms decide what log entries do, so a change needs a new feature level.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "state/cache/cache_rules.h"

namespace kvorum::command {

class Keyspace;

// The first form of a prefix.
inline std::string reserving_all(const std::string& prefix) {
  return prefix + '*';
}

// The key is not qualified. `coming` are the arguments of a write that has not run yet. This may
// read the key, so earlier records are no longer valid afterwards.
bool is_registry_key(Keyspace& keys, const CacheRules& rules, uint32_t database,
                     std::string_view key, std::span<const std::string_view> coming = {});

}  // namespace kvorum::command
