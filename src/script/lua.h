// Lua's C API, and helpers for it. Lua's errors and stop() leave functions with longjmp. So a
// function that calls into Lua or charge() must not have local objects with destructors.
#pragma once

#include <cstdlib>
#include <lua.hpp>
#include <string_view>

namespace kvorum::script {

inline void push_string(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.empty() ? "" : text.data(), text.size());
}

// Converts a number in place. Empty for other values. Valid while the value is on the stack.
inline std::string_view string_at(lua_State* lua, int index) {
  size_t size = 0;
  const char* bytes = lua_tolstring(lua, index, &size);
  return {bytes, size};
}

// The same for an argument, but raises an error for other values.
inline std::string_view string_argument(lua_State* lua, int number) {
  size_t size = 0;
  const char* bytes = luaL_checklstring(lua, number, &size);
  return {bytes, size};
}

// Adds a function to the table on top of the stack.
inline void set_function(lua_State* lua, const char* name, lua_CFunction function) {
  lua_pushcfunction(lua, function);
  lua_setfield(lua, -2, name);
}

// luaL_error, for callers that need to know that it does not return.
template <class... Args>
[[noreturn]] void raise_error(lua_State* lua, const char* format, Args... args) {
  luaL_error(lua, format, args...);
  std::abort();
}

}  // namespace kvorum::script
