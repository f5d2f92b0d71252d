#include "script/redis_api.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <memory>
#include <optional>
#include <utility>

#include "resp/real_text.h"
#include "script/conversion.h"
#include "script/digest.h"
#include "script/host.h"
#include "script/meter.h"
#include "script/numbers.h"
#include "script/version.h"

namespace kvorum::script {
namespace {

constexpr int kReplicateAll = 3;

Host* find_host(lua_State* lua) {
  void* host = nullptr;
  lua_getallocf(lua, &host);
  return static_cast<Host*>(host);
}

// Lua's own conversion keeps only 14 digits.
void replace_with_text(lua_State* lua, int index) {
  constexpr uint64_t kSteps = 20;
  charge(kSteps);
  char text[48];
  const double number = lua_tonumber(lua, index);
  // Commands do not accept "-0" as an integer.
  const size_t size = resp::real_text(number == 0 ? 0 : number).copy(text, sizeof(text));
  lua_pushlstring(lua, text, size);
  lua_replace(lua, index);
}

// Spares most calls any allocation in Lua.
struct ShortCommand {
  static constexpr int kArgumentsMax = 16;
  std::array<std::string_view, kArgumentsMax> args;
  std::array<std::array<char, 20>, kArgumentsMax> digits;
};

// False if the command is long, or has anything but strings and integers.
bool read_short_command(lua_State* lua, int count, ShortCommand& command) {
  constexpr uint64_t kStepsPerInteger = 4;
  if (count > ShortCommand::kArgumentsMax) return false;
  uint64_t steps = 0;
  for (size_t i = 0; i < static_cast<size_t>(count); ++i) {
    const int index = static_cast<int>(i) + 1;
    const int type = lua_type(lua, index);
    if (type == LUA_TSTRING) {
      command.args[i] = string_at(lua, index);
      steps += command.args[i].size() / 4;
      continue;
    }
    if (type != LUA_TNUMBER) return false;
    const double number = lua_tonumber(lua, index);
    if (!(std::abs(number) < 0x1p62) || static_cast<double>(to_integer(number)) != number) {
      return false;
    }
    char* const begin = command.digits[i].data();
    const char* end =
        std::to_chars(begin, begin + command.digits[i].size(), to_integer(number)).ptr;
    command.args[i] = {begin, static_cast<size_t>(end - begin)};
    steps += kStepsPerInteger;
  }
  charge(steps);
  return true;
}

// All arguments of the function, as a command. nullopt: pushes an error reply.
std::optional<command::Args> command_arguments(lua_State* lua, ShortCommand& room) {
  const int count = lua_gettop(lua);
  if (count == 0) {
    push_tagged(lua, "err", "ERR Please specify at least one argument for this redis lib call");
    return std::nullopt;
  }
  const auto size = static_cast<size_t>(count);
  // Where blocks are allocated shows in results, so the first cost model has no shortcut.
  if (current_meter().cost_model().thorough && read_short_command(lua, count, room)) {
    return command::Args(room.args.data(), size);
  }
  auto* args =
      static_cast<std::string_view*>(lua_newuserdata(lua, size * sizeof(std::string_view)));
  for (int i = 1; i <= count; ++i) {
    if (lua_type(lua, i) == LUA_TNUMBER) replace_with_text(lua, i);
    if (lua_type(lua, i) != LUA_TSTRING) {
      push_tagged(lua, "err", "ERR Lua redis lib command arguments must be strings or integers");
      return std::nullopt;
    }
    charge(std::construct_at(args + i - 1, string_at(lua, i))->size() / 4);
  }
  return command::Args(args, size);
}

// Pushes the reply. False if it is an error.
bool call_command(lua_State* lua) {
  ShortCommand room;
  const std::optional<command::Args> args = command_arguments(lua, room);
  if (!args) return false;
  charge(current_host(lua).steps_to_check(*args));
  const Host::Answer answer = current_host(lua).call(*args, current_meter().steps_left());
  if (answer.stop) stop(Stop::kByHost);
  charge(answer.steps);
  // The arguments may fill all of the stack that Lua grants to a function.
  if (runs_full_lua()) lua_settop(lua, 0);
  push_reply(lua, answer.reply);
  const bool succeeded = !answer.reply.starts_with('-');
  constexpr size_t kKeptReplyBytesMax = 1 << 20;
  if (answer.reply.size() > kKeptReplyBytesMax) current_host(lua).release_reply();
  return succeeded;
}

int redis_call(lua_State* lua) {
  return call_command(lua) ? 1 : lua_error(lua);
}

int redis_pcall(lua_State* lua) {
  call_command(lua);
  return 1;
}

int redis_acl_check_cmd(lua_State* lua) {
  constexpr uint64_t kSteps = 100;
  charge(kSteps);
  ShortCommand room;
  const std::optional<command::Args> args = command_arguments(lua, room);
  if (!args) return lua_error(lua);
  charge(current_host(lua).steps_to_check(*args));
  const Host::Permission permission = current_host(lua).permission(*args);
  if (permission == Host::Permission::kUnknownCommand) {
    raise_reply(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
  }
  lua_pushboolean(lua, permission == Host::Permission::kGranted ? 1 : 0);
  return 1;
}

// False: pushes an error reply.
bool has_one_string(lua_State* lua) {
  if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING) return true;
  push_tagged(lua, "err", "ERR wrong number or type of arguments");
  return false;
}

int redis_status_reply(lua_State* lua) {
  if (has_one_string(lua)) push_tagged(lua, "ok", string_at(lua, 1));
  return 1;
}

// A single word is a message, not an error word.
int redis_error_reply(lua_State* lua) {
  if (!has_one_string(lua)) return 1;
  charge(lua_objlen(lua, 1));
  std::string_view text = lua_tostring(lua, 1);
  if (text.starts_with('-')) text.remove_prefix(1);
  const size_t word_end = text.find(' ') + 1;  // 0 if there is no space
  push_string(lua, word_end == 0 ? "ERR " : text.substr(0, word_end));
  text.remove_prefix(std::min(text.size(), text.find_first_not_of("\r\n", word_end)));
  push_string(lua, text.substr(0, text.find_last_not_of("\r\n") + 1));
  lua_concat(lua, 2);
  push_tagged(lua, "err", string_at(lua, -1));
  return 1;
}

int redis_sha1hex(lua_State* lua) {
  constexpr uint64_t kSteps = 100;
  if (lua_gettop(lua) != 1) raise_reply(lua, "ERR wrong number of arguments");
  const std::string_view bytes = string_at(lua, 1);
  charge(kSteps + bytes.size() / 4);
  push_string(lua, digest_of(bytes).text());
  return 1;
}

int redis_setresp(lua_State* lua) {
  if (lua_gettop(lua) != 1) raise_reply(lua, "ERR redis.setresp() requires one argument.");
  const double version = std::trunc(lua_tonumber(lua, 1));
  if (version != 2 && version != 3) raise_reply(lua, "ERR RESP version must be 2 or 3.");
  current_host(lua).protocol = version == 2 ? resp::Protocol::kResp2 : resp::Protocol::kResp3;
  return 0;
}

// Scripts use this to save the replication of temporary keys. Here all nodes make all changes.
int redis_set_repl(lua_State* lua) {
  if (lua_gettop(lua) != 1) raise_reply(lua, "ERR redis.set_repl() requires one argument.");
  const double targets = std::trunc(lua_tonumber(lua, 1));
  if (targets >= 0 && targets <= kReplicateAll) return 0;
  raise_reply(lua,
              "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
}

template <bool kResult>
int return_boolean(lua_State* lua) {
  lua_pushboolean(lua, kResult ? 1 : 0);
  return 1;
}

int redis_log(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count < 2) raise_reply(lua, "ERR redis.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0)
    raise_reply(lua, "ERR First argument must be a number (log level).");
  const double level = std::trunc(lua_tonumber(lua, 1));
  if (!(level >= 0 && level <= 3)) raise_reply(lua, "ERR Invalid debug level.");
  luaL_Buffer line;
  luaL_buffinit(lua, &line);
  for (int i = 2; i <= count; ++i) {
    if (lua_isstring(lua, i) == 0) continue;
    if (i > 2) luaL_addstring(&line, " ");
    lua_pushvalue(lua, i);
    luaL_addvalue(&line);
  }
  luaL_pushresult(&line);
  // A library is loaded whenever a thread needs it, so what it logs then would only confuse.
  if (Host* host = find_host(lua)) {
    host->log(static_cast<command::ScriptTrace::LogLine::Level>(level), string_at(lua, -1));
  }
  return 0;
}

void set_numbers(lua_State* lua, std::initializer_list<std::pair<const char*, int>> numbers) {
  for (const auto& [name, number] : numbers) {
    lua_pushinteger(lua, number);
    lua_setfield(lua, -2, name);
  }
}

}  // namespace

// The allocator has no other use for its context.
void set_host(lua_State* lua, Host& host) {
  lua_setallocf(lua, lua_getallocf(lua, nullptr), &host);
}

Host& current_host(lua_State* lua) {
  Host* host = find_host(lua);
  if (host == nullptr) raise_reply(lua, "ERR this can only be called inside a script invocation");
  return *host;
}

void raise_reply(lua_State* lua, std::string_view error) {
  push_tagged(lua, "err", error);
  lua_error(lua);
  std::abort();
}

void push_basic_api(lua_State* lua, ScriptVersion version) {
  lua_newtable(lua);
  set_function(lua, "log", redis_log);
  set_numbers(lua, {{"LOG_DEBUG", 0}, {"LOG_VERBOSE", 1}, {"LOG_NOTICE", 2}, {"LOG_WARNING", 3}});
  set_numbers(lua, {{"REDIS_VERSION_NUM", version.number}});
  lua_pushstring(lua, version.text);
  lua_setfield(lua, -2, "REDIS_VERSION");
}

void push_redis_api(lua_State* lua) {
  push_basic_api(lua, version_under(current_meter().cost_model()));
  set_function(lua, "call", redis_call);
  set_function(lua, "pcall", redis_pcall);
  set_function(lua, "acl_check_cmd", redis_acl_check_cmd);
  set_function(lua, "status_reply", redis_status_reply);
  set_function(lua, "error_reply", redis_error_reply);
  set_function(lua, "sha1hex", redis_sha1hex);
  set_function(lua, "setresp", redis_setresp);
  set_function(lua, "set_repl", redis_set_repl);
  set_function(lua, "replicate_commands", return_boolean<true>);
  // As in Redis while no debugger is attached.
  set_function(lua, "breakpoint", return_boolean<false>);
  set_function(lua, "debug", [](lua_State*) { return 0; });
  set_numbers(lua, {{"REPL_NONE", 0}, {"REPL_AOF", 1}, {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2}});
  set_numbers(lua, {{"REPL_ALL", kReplicateAll}});
}

void name_redis_api(lua_State* lua) {
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -3, "redis");
  lua_setfield(lua, -2, "server");
}

}  // namespace kvorum::script
