// The table `redis`, which is also called `server`.
#pragma once

#include <string_view>

#include "script/lua.h"
#include "script/version.h"

namespace kvorum::script {

// Pushes the whole table.
void push_redis_api(lua_State* lua);
// Pushes a table with the part that libraries may use while they are loaded: logging and versions.
void push_basic_api(lua_State* lua, ScriptVersion version);
// Pops a table, and gives it both names in the table below it.
void name_redis_api(lua_State* lua);

// Raises an error reply, which begins with its error word.
[[noreturn]] void raise_reply(lua_State* lua, std::string_view error);

}  // namespace kvorum::script
