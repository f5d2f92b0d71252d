// A creation is one command that writes a whole key, and changes nothing if the key exists. No I/O.
#pragma once

#include <vector>

#include "client/remote.h"

namespace kvorum::cli {

// Replaces the commands that a planner has for a missing key by one creation. False: there is no
// such command, and they stay.
bool turn_into_creation(std::vector<client::Request>& commands);
// Whether the command is a creation, and the reply says that its key exists.
bool has_met_key(const client::Request& command, const resp::Value& reply);

}  // namespace kvorum::cli
