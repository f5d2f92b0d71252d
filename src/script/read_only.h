// Read-only tables. The mark is a spare bit of the table itself, so it takes no memory and is part
// of each image. Only a thorough cost model checks it (lua_tables.cc). Only during Meter::run().
#pragma once

#include "script/lua_layout.h"

namespace kvorum::script {

// Marks the globals, the libraries, their metatables and the metatable of strings.
void protect_globals(lua_State* lua);

// Like lua_rawset() on the globals, even if they are read-only.
void force_global(lua_State* lua);

inline void require_writable(layout::Thread* thread, const layout::Table& table) {
  if ((table.marked & layout::kReadOnlyMark) != 0) {
    layout::luaG_runerror(thread, "Attempt to modify a readonly table");
  }
}

}  // namespace kvorum::script
