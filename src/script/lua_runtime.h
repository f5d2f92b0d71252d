// Lua's strings, calls, errors and collector under a thorough cost model: see lua_runtime.cc.
#pragma once

#include "script/lua.h"

namespace kvorum::script {

// The hook that Lua calls after CostModel::instructions_per_hook.
void count_instructions(lua_State* lua, lua_Debug* event);

// Grows what a collection has shrunk, so that a typical call need not do it each time.
void make_room_for_calls(lua_State* lua);

}  // namespace kvorum::script
