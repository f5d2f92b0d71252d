// The part of lua_math.cc that the linker cannot put in place.
#pragma once

#include "script/lua.h"

namespace kvorum::script {

// Makes math.fmod and its alias math.mod cost the same with every archive of Lua. The table `math`
// is on top of the stack.
void replace_fmod(lua_State* lua);

}  // namespace kvorum::script
