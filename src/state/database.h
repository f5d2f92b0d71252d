// Databases have numbers, and a client selects one of them. Behind its connection, a key of another
// database than 0 has the number in front of it. So everything that handles keys (log entries,
// events, watches, tracking) handles those of all databases, without knowing of them.
//
//   qualified key = key                          in database 0, unless it begins with the marker
//                 | marker number:u32be key      marker = 0x00 "db"
//
// In the same way, the first word of a command says in which database it runs.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/joined.h"

namespace kvorum::command {

// The numbers of databases are below this.
inline constexpr uint32_t kDatabasesMax = 1 << 16;
// The number of databases below the feature level kManyDatabases. The others are high databases.
inline constexpr uint32_t kLowDatabases = 16;

inline constexpr std::string_view kDatabaseMarker{"\0db", 3};

inline bool is_qualified(std::string_view key) {
  return key.starts_with(kDatabaseMarker);
}
std::string qualify(uint32_t database, std::string_view key);
// The same for one call.
Joined joined_qualified(uint32_t database, std::string_view key);
// Whether qualify() can return this. Versions without databases stored any key as it was.
bool is_well_formed(std::string_view qualified);

struct QualifiedKey {
  uint32_t database = 0;
  std::string_view key;
};
QualifiedKey split_key(std::string_view qualified);
// The key as clients know it.
inline std::string_view shown_key(std::string_view qualified) {
  return is_qualified(qualified) ? split_key(qualified).key : qualified;
}
// Turns a qualified pattern into a glob for qualified keys. The bytes of a database's number may
// look like wildcards.
std::string qualified_glob(std::string_view qualified);

}  // namespace kvorum::command
