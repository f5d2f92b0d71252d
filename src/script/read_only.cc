#include "script/read_only.h"

namespace kvorum::script {
namespace {

layout::Table& table_at(lua_State* lua, int index) {
  return *static_cast<layout::Table*>(const_cast<void*>(lua_topointer(lua, index)));
}

void protect_table(layout::Table& table) {
  table.marked |= layout::kReadOnlyMark;
  if (table.metatable != nullptr) table.metatable->marked |= layout::kReadOnlyMark;
}

}  // namespace

void protect_globals(lua_State* lua) {
  // The globals contain themselves, as _G.
  for (lua_pushnil(lua); lua_next(lua, LUA_GLOBALSINDEX) != 0; lua_pop(lua, 1)) {
    if (lua_istable(lua, -1)) protect_table(table_at(lua, -1));
  }
  lua_pushstring(lua, "string");
  lua_getmetatable(lua, -1);
  protect_table(table_at(lua, -1));
  lua_pop(lua, 2);
}

void force_global(lua_State* lua) {
  layout::Table& globals = table_at(lua, LUA_GLOBALSINDEX);
  const auto mark = static_cast<uint8_t>(globals.marked & layout::kReadOnlyMark);
  globals.marked ^= mark;
  lua_rawset(lua, LUA_GLOBALSINDEX);
  globals.marked |= mark;
}

// Lua's libraries call this instead of lua_setmetatable (see CMakeLists.txt).
extern "C" int kvorum_lua_lua_setmetatable(lua_State* lua, int index) {
  if (lua_istable(lua, index)) require_writable(layout::thread_of(lua), table_at(lua, index));
  return lua_setmetatable(lua, index);
}

}  // namespace kvorum::script
