#include "script/interpreter.h"

#include <algorithm>
#include <atomic>
#include <cstring>

#include "base/check.h"
#include "base/machine_memory.h"
#include "base/thread_stacks.h"
#include "script/conversion.h"
#include "script/lua_runtime.h"
#include "script/read_only.h"
#include "script/redis_api.h"
#include "script/registration.h"
#include "script/sandbox.h"
#include "state/database.h"

namespace kvorum::script {
namespace {

constexpr size_t kCachedBytesMax = 64 << 20;
constexpr size_t kImageBytesPerStep = 128;
// Most calls allocate less than this, and so never start the collector.
constexpr uint64_t kUncollectedBytes = 512 << 10;

// The stack of each image has this function, and nothing else.
constexpr int kErrorHandler = 1;

std::atomic<size_t> interpreter_count{0};

// The compiled programs of all threads together take a small share of the memory.
size_t cached_bytes_max() {
  constexpr size_t kMemoryShare = 16;
  static const size_t all = machine_memory_bytes() / kMemoryShare;
  return std::min(kCachedBytesMax, all / interpreter_count.load());
}

// Replaces the error on top of the stack with the text of its reply.
void replace_with_error_text(lua_State* lua) {
  if (lua_istable(lua, -1)) {
    if (!push_field(lua, "err", LUA_TSTRING)) lua_pushstring(lua, "ERR unknown error");
  } else if (lua_isboolean(lua, -1)) {
    lua_pushstring(lua, lua_toboolean(lua, -1) != 0 ? "ERR true" : "ERR false");
  } else {
    const char* text = lua_tostring(lua, -1);
    lua_pushfstring(lua, "ERR %s", text != nullptr ? text : luaL_typename(lua, -1));
  }
  lua_remove(lua, -2);
}

// Returns {err = text, place = "source:line"}.
int locate_error(lua_State* lua) {
  replace_with_error_text(lua);
  push_tagged(lua, "err", string_at(lua, -1));
  lua_Debug frame{};
  const auto look_at = [&](int level) {
    return lua_getstack(lua, level, &frame) != 0 && lua_getinfo(lua, "Sl", &frame) != 0;
  };
  if (look_at(1) && (frame.what[0] != 'C' || look_at(2))) {
    lua_pushfstring(lua, "%s:%d", frame.source, frame.currentline);
    lua_setfield(lua, -2, "place");
  }
  return 1;
}

void write_error(lua_State* lua, std::string_view name, resp::ReplyWriter& reply) {
  const int error = lua_gettop(lua);
  const bool located = lua_istable(lua, error) && push_field(lua, "place", LUA_TSTRING);
  const char* place = located ? lua_tostring(lua, -1) : "";
  lua_pushvalue(lua, error);
  replace_with_error_text(lua);
  const char* text = lua_tostring(lua, -1);
  charge((std::strlen(text) + std::strlen(place)) / kReplyBytesPerStep);
  if (!located) return reply.error(text);
  reply.error(fmt::format("{} script: {}, on {}.", text, name, place));
}

void push_strings(lua_State* lua, command::Args strings, bool are_keys) {
  lua_createtable(lua, static_cast<int>(strings.size()), 0);
  int index = 0;
  for (std::string_view text : strings) {
    push_string(lua, are_keys ? command::shown_key(text) : text);
    lua_rawseti(lua, -2, ++index);
  }
}

void set_global_strings(lua_State* lua, const char* name, command::Args strings, bool are_keys) {
  lua_pushstring(lua, name);
  push_strings(lua, strings, are_keys);
  force_global(lua);
}

// These return the error reply, which belongs to Lua, or null.
const char* load_script(lua_State* lua, const Shebang& shebang, Program& program) {
  if (!load_source(lua, shebang.body, "@user_script")) {
    return lua_pushfstring(lua, "ERR Error compiling script (new function): %s",
                           lua_tostring(lua, -1));
  }
  const int reference = luaL_ref(lua, LUA_REGISTRYINDEX);
  program.functions.push_back({.flags = shebang.flags, .reference = reference});
  // Otherwise each call would have to make room for them.
  for (const char* name : {"KEYS", "ARGV"}) set_global_strings(lua, name, {}, false);
  return nullptr;
}

const char* load_library(lua_State* lua, const Shebang& shebang, Program& program) {
  if (!load_source(lua, shebang.body, "@user_function")) {
    return lua_pushfstring(lua, "ERR Error compiling function: %s", lua_tostring(lua, -1));
  }
  if (!register_functions(lua, program)) {
    replace_with_error_text(lua);
    return lua_pushfstring(lua, "ERR Error registering functions: %s", lua_tostring(lua, -1));
  }
  return program.functions.empty() ? "ERR No functions registered" : nullptr;
}

// The pause, in percent of the memory in use, takes effect at the end of a collection.
void prepare_image(lua_State* lua, const Heap& heap) {
  const auto longer = static_cast<int>(100 * kUncollectedBytes / heap.used_bytes());
  lua_gc(lua, LUA_GCSETPAUSE, LUAI_GCPAUSE + longer);
  lua_gc(lua, LUA_GCCOLLECT, 0);
  lua_gc(lua, LUA_GCSETPAUSE, LUAI_GCPAUSE);
  if (current_meter().cost_model().thorough) make_room_for_calls(lua);
}

}  // namespace

Interpreter& Interpreter::of_this_thread() {
  thread_local Interpreter interpreter;
  return interpreter;
}

Interpreter::Interpreter() {
  CHECK(own_stack() == Stack::kDeep);
  interpreter_count.fetch_add(1);
}

void Interpreter::open(const CostModel& cost_model) {
  heap_.clear();
  const Stop stopped = Meter(heap_, cost_model, cost_model.compile_steps_max).run([this] {
    lua_ = open_sandbox();
    lua_pushvalue(lua_, LUA_GLOBALSINDEX);
    push_redis_api(lua_);
    seal_table(lua_, false);
    name_redis_api(lua_);
    seal_table(lua_, true);
    if (current_meter().cost_model().read_only_globals) protect_globals(lua_);
    lua_settop(lua_, 0);
    lua_pushcfunction(lua_, locate_error);
    prepare_image(lua_, heap_);
  });
  CHECK(stopped == Stop::kNone);
  first_image_ = typical_image_ = Image(heap_.bytes());
  first_cost_model_ = &cost_model;
  CHECK(build(cost_model, ProgramKind::kScript, "return redis.call('GET', KEYS[1])").has_value());
  typical_image_ = Image(heap_.bytes());
}

Interpreter::~Interpreter() {
  interpreter_count.fetch_sub(1);
}

const Program* Interpreter::find(const CostModel& cost_model, ProgramKind kind,
                                 std::string_view digest, std::string_view source) {
  const auto found = by_digest_.find(digest);
  if (found == by_digest_.end() || found->second->program.kind != kind) return nullptr;
  if (found->second->program.cost_model != &cost_model) return nullptr;
  // Two sources with the same SHA-1 can be made, and other nodes may have seen only one of them.
  if (found->second->source != source) return nullptr;
  programs_.splice(programs_.begin(), programs_, found->second);
  return &found->second->program;
}

Result<const Program*> Interpreter::compile(const CostModel& cost_model, ProgramKind kind,
                                            std::string_view digest, std::string_view source) {
  if (const Program* known = find(cost_model, kind, digest, source)) return known;
  Result<Program> program = build(cost_model, kind, source);
  heap_.trim();
  if (!program) return tl::unexpected(program.error());
  if (const auto twin = by_digest_.find(digest); twin != by_digest_.end()) forget(twin->second);
  Cached cached{std::string(digest), std::string(source), std::move(*program)};
  cached_bytes_ += cached.bytes();
  while (cached_bytes_ > cached_bytes_max() && !programs_.empty())
    forget(std::prev(programs_.end()));
  programs_.push_front(std::move(cached));
  by_digest_.emplace(programs_.front().digest, programs_.begin());
  return &programs_.front().program;
}

Status Interpreter::check(const CostModel& cost_model, ProgramKind kind, std::string_view digest,
                          std::string_view source) {
  if (find(cost_model, kind, digest, source) != nullptr) return {};
  const Result<Program> program = build(cost_model, kind, source);
  heap_.trim();
  return program.map([](const Program&) {});
}

size_t Interpreter::Cached::bytes() const {
  constexpr size_t kOverheadBytes = 512;
  return kOverheadBytes + program.image.unshared_bytes() + source.size();
}

void Interpreter::forget(std::list<Cached>::iterator cached) {
  cached_bytes_ -= cached->bytes();
  by_digest_.erase(cached->digest);
  programs_.erase(cached);
}

Result<Program> Interpreter::build(const CostModel& cost_model, ProgramKind kind,
                                   std::string_view source) {
  if (source.size() > cost_model.source_bytes_max) {
    return fail("ERR a script or library may have at most {} bytes: pass data as arguments",
                cost_model.source_bytes_max);
  }
  const Result<Shebang> shebang = parse_shebang(kind, source);
  if (!shebang) return tl::unexpected(shebang.error());
  Program program;
  program.kind = kind;
  program.name = shebang->name;
  program.cost_model = &cost_model;
  if (first_cost_model_ != &cost_model) open(cost_model);
  heap_.restore(first_image_, cost_model, cost_model.compile_bytes_max);
  const char* error = nullptr;
  Meter meter(heap_, cost_model, cost_model.compile_steps_max);
  const Stop stopped = meter.run([&] {
    error = (kind == ProgramKind::kScript ? load_script : load_library)(lua_, *shebang, program);
    if (error == nullptr) prepare_image(lua_, heap_);
  });
  if (stopped != Stop::kNone) {
    return fail("ERR loading this code takes more than {} steps or {} bytes: split it up",
                cost_model.compile_steps_max, cost_model.compile_bytes_max);
  }
  if (error != nullptr) return fail("{}", error);
  program.image = Image(heap_.bytes(), typical_image_);
  program.steps = meter.steps_taken();
  return program;
}

void Interpreter::push_call(const Call& call) {
  lua_rawgeti(lua_, LUA_REGISTRYINDEX, call.function.reference);
  if (call.program.kind == ProgramKind::kScript) {
    set_global_strings(lua_, "KEYS", call.keys, true);
    set_global_strings(lua_, "ARGV", call.arguments, false);
  } else {
    push_strings(lua_, call.keys, true);
    push_strings(lua_, call.arguments, false);
  }
}

Interpreter::Outcome Interpreter::run(const Call& call, const Limits& limits, Host& host,
                                      resp::ReplyWriter& reply) {
  const CostModel& cost_model = *call.program.cost_model;
  Meter meter(heap_, cost_model, limits.steps);
  uint64_t left_for_reply = 0;
  const auto work = [&] {
    charge(call.program.image.size() / kImageBytesPerStep);
    heap_.restore(call.program.image, cost_model, limits.bytes, limits.may_starve);
    set_host(lua_, host);
    push_call(call);
    const int arguments = lua_gettop(lua_) - kErrorHandler - 1;
    const bool returned = lua_pcall(lua_, arguments, 1, kErrorHandler) == 0;
    // From here on nothing would catch the error of a finalizer, and a weak table must not lose
    // elements after they were counted.
    lua_gc(lua_, LUA_GCSTOP, 0);
    left_for_reply = meter.steps_left();
    // A table can hold one long string a million times.
    const uint64_t reply_bytes_max =
        cost_model.thorough ? limits.bytes : resp::ReplyWriter::kUnbounded;
    returned ? write_value(lua_, host.protocol, reply_bytes_max, reply)
             : write_error(lua_, call.name, reply);
  };
  const Stop stopped = meter.run(std::cref(work));
  heap_.trim();
  const uint64_t reply_steps = stopped == Stop::kNone ? left_for_reply - meter.steps_left() : 0;
  return {stopped, meter.steps_taken(), reply_steps * kReplyBytesPerStep};
}

}  // namespace kvorum::script
