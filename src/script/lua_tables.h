// Lua's tables under a thorough tariff: see lua_tables.cc.
#pragma once

#include "script/lua.h"

namespace kvorum::script {

// Call this on each thread before a table grows under a thorough tariff.
void prepare_tables(lua_State* lua);

}  // namespace kvorum::script
