// Loading a library: its code runs once, and calls redis.register_function().
#pragma once

#include "script/lua.h"
#include "script/program.h"

namespace kvorum::script {

// Pops the library's compiled code, runs it, and adds its functions to `program`. False: pushes the
// error.
bool register_functions(lua_State* lua, Program& program);

}  // namespace kvorum::script
