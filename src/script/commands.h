// The rows of EVAL, SCRIPT, FCALL, FUNCTION and their relatives.
#pragma once

#include <optional>

#include "command/table.h"

namespace kvorum::script {

void add_script_commands(command::CommandTable& table);

// For a command that runs a script. False if neither the script's source nor its arguments contain
// the word PUBLISH.
bool may_publish(command::Keyspace& keys, const command::CommandSpec& spec, command::Args args);

// For a command that runs a script or function: whether it has the flag no-writes. nullopt if it
// is not stored.
std::optional<bool> declares_no_writes(command::Keyspace& keys, const command::CommandSpec& spec,
                                       command::Args args);

}  // namespace kvorum::script
