#include "script/sandbox.h"

#include <algorithm>

#include "script/heap.h"
#include "script/host.h"
#include "script/libraries/libraries.h"
#include "script/lua_math.h"
#include "script/lua_runtime.h"
#include "script/lua_tables.h"
#include "script/meter.h"
#include "script/numbers.h"

extern "C" int luaopen_cjson(lua_State* lua);
extern "C" int luaopen_bit(lua_State* lua);

namespace kvorum::script {
namespace {

constexpr uint64_t kStepsPerSourceByte = 4;

void* allocate_for_lua(void*, void* block, size_t old_size, size_t size) {
  return resize_block(block, old_size, size);
}

// Replaces a function of the table on top of the stack with one that ends in call_original().
void guard_function(lua_State* lua, const char* name, lua_CFunction guard) {
  lua_getfield(lua, -1, name);
  lua_pushcclosure(lua, guard, 1);
  lua_setfield(lua, -2, name);
}

// The original must not have upvalues. It runs in the guard's frame, so errors name the right line.
int call_original(lua_State* lua) {
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

void remove_fields(lua_State* lua, std::initializer_list<const char*> names) {
  for (const char* name : names) {
    lua_pushnil(lua);
    lua_setfield(lua, -2, name);
  }
}

// For functions that can return thousands of values.
int guard_results(lua_State* lua) {
  const int results = call_original(lua);
  charge(static_cast<uint64_t>(results));
  return results;
}

// The original overflows when it counts the results.
int guard_unpack(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const int64_t first = luaL_optint(lua, 2, 1);
  const int64_t last = luaL_optint(lua, 3, static_cast<int>(lua_objlen(lua, 1)));
  if (last - first >= LUAI_MAXCSTACK) raise_error(lua, "too many results to unpack");
  return call_original(lua);
}

// As in Redis, the error of redis.call() arrives as its text.
int guard_pcall(lua_State* lua) {
  const int results = call_original(lua);
  if (lua_toboolean(lua, 1) != 0 || !lua_istable(lua, -1)) return results;
  lua_getfield(lua, -1, "err");
  lua_isstring(lua, -1) != 0 ? lua_replace(lua, -2) : lua_pop(lua, 1);
  return results;
}

// Tuning the collector could make it run after every allocation, which nobody would be charged for.
int guard_collectgarbage(lua_State* lua) {
  const std::string_view option = luaL_optstring(lua, 1, "collect");
  if (option == "setpause" || option == "setstepmul") {
    lua_pushinteger(lua, LUAI_GCPAUSE);
    return 1;
  }
  // A thorough cost model charges where the collector works.
  Meter& meter = current_meter();
  if (option != "count" && !meter.cost_model().thorough) charge(meter.heap().used_bytes() / 4);
  return call_original(lua);
}

// The original overflows when it negates the smallest number.
int guard_tohex(lua_State* lua) {
  if (!lua_isnone(lua, 2)) {
    double digits = luaL_checknumber(lua, 2);
    if (runs_full_lua()) digits = std::remainder(digits, 0x1p32);  // like each argument of `bit`
    lua_pushnumber(lua, std::isnan(digits) ? 0 : std::clamp(digits, -8.0, 8.0));
    lua_replace(lua, 2);
  }
  return call_original(lua);
}

// The message is on top of the stack.
int push_load_error(lua_State* lua) {
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

int push_loaded(lua_State* lua, std::string_view source, const char* name) {
  return load_source(lua, source, name) ? 1 : push_load_error(lua);
}

int load_string(lua_State* lua) {
  const std::string_view source = string_argument(lua, 1);
  return push_loaded(lua, source, luaL_optstring(lua, 2, source.data()));
}

// Calls the reader of load(). False: pushes an error instead.
bool push_piece(lua_State* lua) {
  lua_pushvalue(lua, 1);
  if (runs_full_lua()) return lua_pcall(lua, 0, 1, 0) == 0;
  lua_call(lua, 0, 1);
  return true;
}

int load_pieces(lua_State* lua) {
  const char* name = luaL_optstring(lua, 2, "=(load)");
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  luaL_Buffer source;
  luaL_buffinit(lua, &source);
  for (;;) {
    if (!push_piece(lua)) return push_load_error(lua);
    charge(kStepsPerSourceByte);
    if (string_at(lua, -1).empty()) break;
    luaL_addvalue(&source);
  }
  lua_pop(lua, 1);
  luaL_pushresult(&source);
  return push_loaded(lua, string_at(lua, -1), name);
}

// The generator of lrand48, so that a seed gives the same numbers as in Redis.
int seed_random(lua_State* lua) {
  current_host(lua).random = uint64_t{static_cast<uint32_t>(luaL_checkint(lua, 1))} << 16 | 0x330e;
  return 0;
}

int draw_random(lua_State* lua) {
  constexpr uint64_t kDrawnMax = 0x7fffffff;
  uint64_t& state = current_host(lua).random;
  state = (state * 0x5deece66d + 11) % (uint64_t{1} << 48);
  const double part = static_cast<double>((state >> 17) % kDrawnMax) / kDrawnMax;
  const int count = lua_gettop(lua);
  if (count > 2) raise_error(lua, "wrong number of arguments");
  if (count == 0) {
    lua_pushnumber(lua, part);
    return 1;
  }
  const double low = count == 2 ? luaL_checkint(lua, 1) : 1;
  const double high = luaL_checkint(lua, count);
  luaL_argcheck(lua, low <= high, count, "interval is empty");
  lua_pushnumber(lua, std::floor(part * (high - low + 1)) + low);
  return 1;
}

// Seconds since the call began. They follow from its steps, because all nodes must see the same.
int read_clock(lua_State* lua) {
  constexpr double kStepsPerSecond = 1e8;
  lua_pushnumber(lua, static_cast<double>(current_meter().steps_taken()) / kStepsPerSecond);
  return 1;
}

int refuse_new_field(lua_State* lua) {
  raise_error(lua, "Attempt to modify a readonly table");
}

int refuse_missing_field(lua_State* lua) {
  if (lua_isstring(lua, 2) == 0) {
    raise_error(lua, "Second argument to luaProtectedTableError must be a string or number");
  }
  raise_error(lua, "Script attempted to access nonexistent global variable '%s'",
              lua_tostring(lua, 2));
}

// The compiler keeps the jumps of these words in lists, and goes through a list for each addition.
uint64_t steps_for_jumps(std::string_view source) {
  const auto is_letter = [](char c) { return c >= 'a' && c <= 'z'; };
  uint64_t jumps = 0;
  for (auto begin = source.begin(); begin != source.end();) {
    const auto end = std::find_if_not(begin, source.end(), is_letter);
    const std::string_view word(begin, end);
    if (word == "and" || word == "or" || word == "elseif" || word == "break") ++jumps;
    begin = std::find_if(end, source.end(), is_letter);
  }
  return jumps * jumps / 8;
}

void push_library(lua_State* lua, lua_CFunction open) {
  lua_pushcfunction(lua, open);
  lua_call(lua, 0, 1);
}

void finish_library(lua_State* lua, const char* name) {
  seal_table(lua, false);
  lua_setglobal(lua, name);
}

void open_base(lua_State* lua) {
  push_library(lua, luaopen_base);
  remove_fields(lua, {"dofile", "loadfile", "print", "newproxy"});
  set_function(lua, "loadstring", load_string);
  set_function(lua, "load", load_pieces);
  guard_function(lua, "unpack", guard_unpack);
  guard_function(lua, "pcall", guard_pcall);
  guard_function(lua, "collectgarbage", guard_collectgarbage);
  lua_pop(lua, 1);
}

void open_libraries(lua_State* lua) {
  push_library(lua, luaopen_table);
  finish_library(lua, "table");

  push_library(lua, luaopen_string);
  add_pattern_functions(lua);
  add_format_function(lua);
  guard_function(lua, "byte", guard_results);
  finish_library(lua, "string");

  push_library(lua, luaopen_math);
  replace_fmod(lua);
  set_function(lua, "random", draw_random);
  set_function(lua, "randomseed", seed_random);
  finish_library(lua, "math");

  push_library(lua, luaopen_bit);
  guard_function(lua, "tohex", guard_tohex);
  finish_library(lua, "bit");

  push_library(lua, luaopen_cjson);
  // With a new buffer for each call, even an encoding that fails is charged for what it wrote.
  lua_getfield(lua, -1, "encode_keep_buffer");
  lua_pushboolean(lua, 0);
  lua_call(lua, 1, 0);
  finish_library(lua, "cjson");

  lua_newtable(lua);
  add_msgpack_functions(lua);
  finish_library(lua, "cmsgpack");

  lua_newtable(lua);
  add_struct_functions(lua);
  finish_library(lua, "struct");

  if (!runs_full_lua()) return;
  lua_newtable(lua);
  set_function(lua, "clock", read_clock);
  finish_library(lua, "os");
}

}  // namespace

lua_State* open_sandbox() {
  lua_State* lua = lua_newstate(allocate_for_lua, nullptr);
  lua_sethook(lua, count_instructions, LUA_MASKCOUNT,
              current_meter().cost_model().instructions_per_hook);
  if (current_meter().cost_model().thorough) prepare_tables(lua);
  open_base(lua);
  open_libraries(lua);
  return lua;
}

void seal_table(lua_State* lua, bool strict) {
  if (luaL_newmetatable(lua, strict ? "strict" : "sealed") != 0) {
    set_function(lua, "__newindex", refuse_new_field);
    if (strict) set_function(lua, "__index", refuse_missing_field);
  }
  lua_setmetatable(lua, -2);
}

bool load_source(lua_State* lua, std::string_view source, const char* name) {
  charge(source.size() * kStepsPerSourceByte);
  charge(steps_for_jumps(source));
  // Bytecode can break out of the sandbox. After a space, its first byte is a syntax error.
  if (source.starts_with(LUA_SIGNATURE[0])) source = " " LUA_SIGNATURE;
  // The parser does not protect the name from the collector.
  lua_pushstring(lua, name);
  const bool loaded = luaL_loadbuffer(lua, source.data(), source.size(), name) == 0;
  lua_remove(lua, -2);
  return loaded;
}

}  // namespace kvorum::script
