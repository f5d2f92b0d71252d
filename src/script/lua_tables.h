// Lua's tables under a thorough cost model: see lua_tables.cc.
#pragma once

#include "script/lua.h"

namespace kvorum::script {

// Call this on each thread before a table grows under a thorough cost model.
void prepare_tables(lua_State* lua);

}  // namespace kvorum::script
