// The grace that registrations get after an outage (replica/consensus/grace.h).
#pragma once

#include <string_view>

#include "state/keyspace.h"

namespace kvorum::command {

// Keys of database 0 with this prefix, and their fields, expire at `until` at the earliest, even if
// they are due. As with RENEW, there is no event.
void extend_deadlines(Keyspace& keys, std::string_view prefix, UnixMillis until);

}  // namespace kvorum::command
