// The Lua state that scripts begin with: the libraries that Redis offers, without anything that
// reaches the machine or could damage memory. Only during Meter::run().
#pragma once

#include <string_view>

#include "script/lua.h"

namespace kvorum::script {

lua_State* open_sandbox();

// Makes it an error to add fields to the table on top of the stack. With `strict`, also to read
// missing ones. This only reports mistakes: no change outlives a call anyway.
void seal_table(lua_State* lua, bool strict);

// Pushes the compiled function. False: pushes the error instead. Refuses bytecode.
bool load_source(lua_State* lua, std::string_view source, const char* name);

}  // namespace kvorum::script
