// The parts of the scripts' libraries that are our own, because Debian has no such library, or its
// work cannot be limited. Each function adds to the table on top of the stack.
#pragma once

#include "script/lua.h"

namespace kvorum::script {

// string.find, match, gmatch, gfind and gsub.
void add_pattern_functions(lua_State* lua);
// string.format.
void add_format_function(lua_State* lua);
// cmsgpack.pack, unpack, unpack_one and unpack_limit.
void add_msgpack_functions(lua_State* lua);
// struct.pack, unpack and size.
void add_struct_functions(lua_State* lua);

}  // namespace kvorum::script
