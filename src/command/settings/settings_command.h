// The command in the log that changes the cluster settings. Clients cannot send it: the server
// makes it from its options and from CONFIG SET.
//
//   SETTINGS report      see settings_ledger.h
#pragma once

#include <span>

#include "command/spec.h"

namespace kvorum::command {

std::span<const CommandSpec> settings_commands();

}  // namespace kvorum::command
