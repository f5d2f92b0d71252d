// The commands that a script can call. Their replies must be the same on every node, so of those
// that concern a connection or a node there are only a few, with rows of their own.
#pragma once

#include <string_view>

#include "command/table.h"

namespace kvorum::script {

const command::CommandTable& callable_commands();

// Whether this is a command of Redis that a script cannot call.
bool is_forbidden(std::string_view name);

}  // namespace kvorum::script
