// The time that scripts get from TIME. Entries have whole milliseconds, but programs use the
// microseconds as unique names. So the replicated state has the last microsecond that a script from
// the log has seen, and the next one sees a later one.
#pragma once

#include <cstdint>

#include "state/keyspace.h"

namespace kvorum::script {

// In microseconds since 1970. Never before what a script from the log has seen.
uint64_t script_time_us(command::Keyspace& keys);

// Call this once in a script from the log, before its first TIME.
void advance_script_time(command::Keyspace& keys);

}  // namespace kvorum::script
