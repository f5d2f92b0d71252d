#include "script/registration.h"

#include "command/parse.h"
#include "script/meter.h"
#include "script/redis_api.h"
#include "script/sandbox.h"

namespace kvorum::script {
namespace {

// The field of the registry that points to the program while it is being loaded.
constexpr const char* kLoading = "loading";

// The strings belong to the arguments.
struct Registration {
  std::optional<std::string_view> name;
  std::optional<std::string_view> description;
  uint32_t flags = 0;
  int reference = LUA_NOREF;
};

void require(lua_State* lua, bool holds, const char* error) {
  if (!holds) raise_reply(lua, lua_pushfstring(lua, "ERR %s", error));
}

uint32_t read_flags(lua_State* lua) {
  require(lua, lua_istable(lua, -1),
          "flags argument to redis.register_function must be a table representing function flags");
  uint32_t flags = 0;
  for (int i = 1; lua_rawgeti(lua, -1, i), !lua_isnil(lua, -1); ++i) {
    charge(kFlagNames.size());
    const uint32_t flag = flag_named(string_at(lua, -1));
    require(lua, flag != 0, "unknown flag given");
    flags |= flag;
    lua_pop(lua, 1);
  }
  lua_pop(lua, 1);
  return flags;
}

// Its key and value are on top of the stack.
void read_named_argument(lua_State* lua, Registration& registration) {
  require(lua, lua_isstring(lua, -2) != 0,
          "named argument key given to redis.register_function is not a string");
  const std::string_view key = string_at(lua, -2);
  const bool is_string = lua_type(lua, -1) == LUA_TSTRING;
  if (command::is_word(key, "function_name")) {
    require(lua, is_string,
            "function_name argument given to redis.register_function must be a string");
    registration.name = string_at(lua, -1);
  } else if (command::is_word(key, "description")) {
    require(lua, is_string,
            "description argument given to redis.register_function must be a string");
    registration.description = string_at(lua, -1);
  } else if (command::is_word(key, "callback")) {
    require(lua, lua_isfunction(lua, -1),
            "callback argument given to redis.register_function must be a function");
    lua_pushvalue(lua, -1);
    registration.reference = luaL_ref(lua, LUA_REGISTRYINDEX);
  } else {
    require(lua, command::is_word(key, "flags"),
            "unknown argument given to redis.register_function");
    registration.flags = read_flags(lua);
  }
}

Registration read_named(lua_State* lua) {
  require(lua, lua_istable(lua, 1),
          "calling redis.register_function with a single argument is only applicable to Lua table "
          "(representing named arguments).");
  Registration registration;
  for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
    read_named_argument(lua, registration);
  }
  require(lua, registration.name.has_value(),
          "redis.register_function must get a function name argument");
  require(lua, registration.reference != LUA_NOREF,
          "redis.register_function must get a callback argument");
  return registration;
}

Registration read_positional(lua_State* lua) {
  require(lua, lua_gettop(lua) == 2, "wrong number of arguments to redis.register_function");
  require(lua, lua_isstring(lua, 1) != 0,
          "first argument to redis.register_function must be a string");
  require(lua, lua_isfunction(lua, 2),
          "second argument to redis.register_function must be a function");
  return {string_at(lua, 1), std::nullopt, 0, luaL_ref(lua, LUA_REGISTRYINDEX)};
}

int register_function(lua_State* lua) {
  lua_getfield(lua, LUA_REGISTRYINDEX, kLoading);
  auto* program = static_cast<Program*>(lua_touserdata(lua, -1));
  lua_pop(lua, 1);
  require(lua, program != nullptr,
          "redis.register_function can only be called on FUNCTION LOAD command");
  const Registration given = lua_gettop(lua) == 1 ? read_named(lua) : read_positional(lua);
  if (!is_valid_name(*given.name)) raise_reply(lua, kInvalidName);
  charge(program->functions.size() * given.name->size() +
         given.description.value_or("").size() * 20);
  require(lua, program->find(*given.name) == nullptr, "Function already exists in the library");
  program->functions.push_back({std::string(*given.name),
                                std::optional<std::string>(given.description), given.flags,
                                given.reference});
  return 0;
}

// Pops a table. From now on, the library finds its globals there.
void show_globals(lua_State* lua, int metatable) {
  lua_setfield(lua, metatable, "__index");
}

void set_loading(lua_State* lua, Program* program) {
  lua_pushlightuserdata(lua, program);
  lua_setfield(lua, LUA_REGISTRYINDEX, kLoading);
}

}  // namespace

// As in Redis, the code sees only a small part of `redis`, and its functions see everything.
bool register_functions(lua_State* lua, Program& program) {
  const int code = lua_gettop(lua);
  const int metatable = code + 1;
  lua_newtable(lua);
  luaL_getmetafield(lua, LUA_GLOBALSINDEX, "__newindex");
  lua_setfield(lua, metatable, "__newindex");
  lua_newtable(lua);
  lua_pushvalue(lua, metatable);
  lua_setmetatable(lua, -2);
  lua_setfenv(lua, code);

  lua_newtable(lua);
  // A stored library must register the same functions at every later level.
  push_basic_api(lua, version_under(kFirstCosts));
  set_function(lua, "register_function", register_function);
  seal_table(lua, true);
  name_redis_api(lua);
  seal_table(lua, true);
  show_globals(lua, metatable);

  set_loading(lua, &program);
  lua_pushvalue(lua, code);
  if (lua_pcall(lua, 0, 0, 0) != 0) return false;
  set_loading(lua, nullptr);
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  show_globals(lua, metatable);
  lua_settop(lua, code - 1);
  return true;
}

}  // namespace kvorum::script
