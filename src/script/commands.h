// The rows of EVAL, SCRIPT, FCALL, FUNCTION and their relatives.
#pragma once

#include "command/table.h"

namespace kvorum::script {

void add_script_commands(command::CommandTable& table);

// For a command that runs a script. False if neither the script's source nor its arguments contain
// the word PUBLISH.
bool may_publish(command::Keyspace& keys, const command::CommandSpec& spec, command::Args args);

}  // namespace kvorum::script
