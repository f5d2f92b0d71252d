// The rows of EVAL, SCRIPT, FCALL, FUNCTION and their relatives.
#pragma once

#include "command/table.h"

namespace kvorum::script {

void add_script_commands(command::CommandTable& table);

}  // namespace kvorum::script
