// Runs a script or function as a command: on a view, or as a write that is executed from the log.
#pragma once

#include <string_view>

#include "script/interpreter.h"
#include "state/keyspace.h"

namespace kvorum::script {

// Interpreter::compile. A read pays for it with Keyspace::spend. Null: the reply was written, or
// left out.
const Program* compile_for(command::Keyspace& keys, ProgramKind kind, std::string_view digest,
                           std::string_view source, resp::ReplyWriter& reply);

// `read_only`: the command ends with _RO. There is no reply if the script wants to write to a view,
// or must be rolled back: see command/script_context.h.
void invoke(command::Keyspace& keys, const Interpreter::Call& call, bool read_only,
            resp::ReplyWriter& reply);

}  // namespace kvorum::script
