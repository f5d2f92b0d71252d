// What Lua calls instead of its own functions for strings, calls, errors and the collector (see
// CMakeLists.txt). Their work does not follow from the number of instructions.

#include "script/lua_runtime.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <new>

#include "script/lua_layout.h"
#include "script/meter.h"

namespace kvorum::script::layout {
namespace {

// Strings up to this size get the hash that they have in Redis, and so the same order in tables.
constexpr size_t kBytewiseHashBytesMax = 128;

// Lua itself looks at 32 bytes at most, so long names that differ in a counter would collide.
uint32_t hash_string(Meter& meter, const char* bytes, size_t size) {
  if (size <= kBytewiseHashBytesMax) {
    meter.charge(1 + size / 6);
    auto hash = static_cast<uint32_t>(size);
    for (size_t i = size; i-- > 0;) {
      hash ^= (hash << 5) + (hash >> 2) + static_cast<uint8_t>(bytes[i]);
    }
    return hash;
  }
  static_assert(std::endian::native == std::endian::little);
  meter.charge(size / 16);
  uint64_t hash = size;
  const auto mix = [&](size_t offset) {
    uint64_t words[2];
    std::memcpy(words, bytes + offset, sizeof(words));
    hash = (hash ^ words[0]) * 0x9e3779b97f4a7c15 + std::rotl(words[1] * 0xbf58476d1ce4e5b9, 29);
    hash ^= hash >> 32;
  };
  for (size_t offset = 0; offset + 16 < size; offset += 16) mix(offset);
  mix(size - 16);
  return static_cast<uint32_t>(hash * 0x94d049bb133111eb >> 32);
}

// For work that visits objects all over the heap.
uint64_t steps_per_object(Meter& meter) {
  return meter.heap().used_bytes() > 2 * Meter::kCachedBytes ? 5 : 2;
}

String*& bucket_of(const Global& global, uint32_t hash) {
  return global.buckets[hash & static_cast<uint32_t>(global.bucket_count - 1)];
}

String* add_string(Meter& meter, Thread* thread, std::string_view text, uint32_t hash) {
  Global& global = *thread->global;
  void* block = luaM_realloc_(thread, nullptr, 0, sizeof(String) + text.size() + 1);
  String*& bucket = bucket_of(global, hash);
  const auto white = static_cast<uint8_t>(global.current_white & kWhites);
  auto* string = new (block) String{bucket, LUA_TSTRING, white, 0, hash, text.size()};
  bucket = string;
  char* bytes = static_cast<char*>(block) + sizeof(String);
  bytes[text.copy(bytes, text.size())] = '\0';
  const int buckets = global.bucket_count;
  if (++global.strings > static_cast<uint32_t>(buckets)) {
    luaS_resize(thread, 2 * buckets);  // does nothing while the collector sweeps the buckets
    if (global.bucket_count != buckets) meter.charge(global.strings * steps_per_object(meter) / 2);
  }
  return string;
}

void charge_collection(Meter& meter) {
  constexpr uint64_t kMarkedBytesPerStep = 32;
  constexpr uint64_t kBlocksOfImage = 1000;
  const auto blocks =
      kBlocksOfImage + static_cast<uint64_t>(std::max<int64_t>(meter.new_blocks, 0));
  meter.charge(blocks * steps_per_object(meter) + meter.heap().used_bytes() / kMarkedBytesPerStep);
}

// For copying the values from `first` to the top of the stack, of which `...` can have any number.
uint64_t steps_for_values(const Thread* thread, const Value* first) {
  return static_cast<uint64_t>(std::max<ptrdiff_t>(thread->top - first, 0)) / 2;
}

// The prototype of a Lua function, otherwise null.
const Prototype* prototype_of(const Value* function) {
  if (function->type != LUA_TFUNCTION) return nullptr;
  const auto* closure = static_cast<const Closure*>(function->pointer);
  return closure->is_c != 0 ? nullptr : closure->prototype;
}

void charge_call(const Thread* thread, const Value* function) {
  constexpr uint64_t kStepsPerLuaCall = 3;
  Meter& meter = current_meter();
  if (!meter.cost_model().thorough) return;
  uint64_t steps = kStepsPerLuaCall + steps_for_values(thread, function);
  // Each register of the function is cleared.
  if (const Prototype* prototype = prototype_of(function)) steps += prototype->registers / 8U;
  meter.charge(steps);
}

// To name a variable in a message, Lua simulates the function up to the current instruction.
void charge_naming(const Frame* frame, const uint32_t* next_instruction) {
  if (const Prototype* prototype = prototype_of(frame->function)) {
    surcharge(static_cast<uint64_t>(next_instruction - prototype->code));
  }
}

// Most instructions take a fixed time, but these two work on up to 250 registers.
uint64_t steps_for_registers(uint32_t instruction) {
  constexpr uint32_t kLoadNil = 3;
  constexpr uint32_t kConcatenate = 21;
  const uint32_t operation = instruction & 63;
  const uint32_t a = instruction >> 6 & 255;
  const uint32_t b = instruction >> 23;
  const uint32_t c = instruction >> 14 & 511;
  if (operation == kLoadNil) return (b - a) / 8;
  return operation == kConcatenate ? c - b : 0;
}

// Lua doubles its array of frames, and reports an overflow if that passes the limit. So calls nest
// between 10,000 and 20,000 deep in Redis, depending on what ran before. Here they reach the limit.
void round_up_frames(Thread* thread) {
  if (thread->frame_count > LUAI_MAXCALLS / 2 && thread->frame_count < LUAI_MAXCALLS &&
      runs_full_lua()) {
    luaD_reallocCI(thread, LUAI_MAXCALLS);
  }
}

}  // namespace

// NOLINTBEGIN(readability-identifier-naming)
extern "C" {

String* kvorum_lua_luaS_newlstr(Thread* thread, const char* bytes, size_t size) {
  Meter& meter = current_meter();
  if (!meter.cost_model().thorough) return luaS_newlstr(thread, bytes, size);
  const Global& global = *thread->global;
  const uint32_t hash = hash_string(meter, bytes, size);
  const std::string_view text(bytes, size);
  meter.touch(&bucket_of(global, hash));
  for (String* string = bucket_of(global, hash); string != nullptr; string = string->next) {
    meter.touch(string);
    meter.charge(1);
    if (string->hash != hash || string->size != size) continue;
    charge_bytes(size);
    if (std::string_view(reinterpret_cast<const char*>(string + 1), size) != text) continue;
    // The collector may have found it unused, and not released it yet.
    if ((string->marked & ~global.current_white & kWhites) != 0) string->marked ^= kWhites;
    return string;
  }
  return add_string(meter, thread, text, hash);
}

// A cycle is paid for when it begins. Lua would wait with the next one until the memory in use has
// doubled, even if garbage reached the limit before.
void kvorum_lua_luaC_step(Thread* thread) {
  constexpr uint64_t kPauseBytesMin = 64 << 10;
  Meter& meter = current_meter();
  Global& global = *thread->global;
  if (!meter.cost_model().thorough) return luaC_step(thread);
  if (global.collector_phase == 0) charge_collection(meter);
  luaC_step(thread);
  const uint64_t pause = std::max(meter.heap().room_bytes() / 3, kPauseBytesMin);
  global.threshold_bytes = std::min(global.threshold_bytes, global.total_bytes + pause);
}

void kvorum_lua_luaC_fullgc(Thread* thread) {
  Meter& meter = current_meter();
  if (meter.cost_model().thorough) charge_collection(meter);
  luaC_fullgc(thread);
}

int kvorum_lua_luaD_precall(Thread* thread, Value* function, int results) {
  charge_call(thread, function);
  return luaD_precall(thread, function, results);
}

void kvorum_lua_luaD_call(Thread* thread, Value* function, int results) {
  surcharge(2);
  charge_call(thread, function);
  luaD_call(thread, function, results);
}

int kvorum_lua_luaD_poscall(Thread* thread, Value* first_result) {
  const int wanted = std::max(thread->frame->results, 0);
  surcharge(steps_for_values(thread, first_result) + static_cast<uint64_t>(wanted) / 8);
  return luaD_poscall(thread, first_result);
}

int kvorum_lua_lua_resume(lua_State* lua, int arguments) {
  constexpr uint64_t kStepsPerSwitch = 12;
  surcharge(kStepsPerSwitch);
  return lua_resume(lua, arguments);
}

// It passes the captured variables above this one.
void* kvorum_lua_luaF_findupval(Thread* thread, Value* variable) {
  surcharge(1 + steps_for_values(thread, variable) / 4);
  return luaF_findupval(thread, variable);
}

void kvorum_lua_luaG_typeerror(Thread* thread, const Value* value, const char* operation) {
  charge_naming(thread->frame, thread->next_instruction);
  luaG_typeerror(thread, value, operation);
}

void kvorum_lua_luaG_aritherror(Thread* thread, const Value* first, const Value* second) {
  charge_naming(thread->frame, thread->next_instruction);
  luaG_aritherror(thread, first, second);
}

void kvorum_lua_luaG_concaterror(Thread* thread, Value* first, Value* second) {
  charge_naming(thread->frame, thread->next_instruction);
  luaG_concaterror(thread, first, second);
}

// Only the error for a bad argument asks for a name: that of the running function.
int kvorum_lua_lua_getinfo(lua_State* lua, const char* what, lua_Debug* frame) {
  const Thread* thread = thread_of(lua);
  if (what[0] == 'n' && thread->frame > thread->frames) {
    charge_naming(thread->frame - 1, thread->frame[-1].next_instruction);
  }
  return lua_getinfo(lua, what, frame);
}

int kvorum_lua_lua_getstack(lua_State* lua, int level, lua_Debug* frame) {
  const Thread* thread = thread_of(lua);
  surcharge(static_cast<uint64_t>(std::clamp<ptrdiff_t>(level, 0, thread->frame - thread->frames)));
  return lua_getstack(lua, level, frame);
}

}  // extern "C"
// NOLINTEND(readability-identifier-naming)

}  // namespace kvorum::script::layout

namespace kvorum::script {

// The instruction that comes next is a sample of those before it. If their number is prime, each
// instruction of a loop has its turn.
void count_instructions(lua_State* lua, lua_Debug*) {
  const auto instructions =
      static_cast<uint64_t>(current_meter().cost_model().instructions_per_hook);
  charge(instructions);
  const uint32_t sample = layout::thread_of(lua)->next_instruction[-1];
  surcharge(instructions * layout::steps_for_registers(sample));
  layout::round_up_frames(layout::thread_of(lua));
}

void make_room_for_calls(lua_State* lua) {
  constexpr int kStackSlots = 64;
  constexpr uint32_t kNewStrings = 64;
  lua_checkstack(lua, kStackSlots);
  layout::Thread* thread = layout::thread_of(lua);
  const auto buckets = static_cast<int>(std::bit_ceil(thread->global->strings + kNewStrings));
  if (buckets > thread->global->bucket_count) layout::luaS_resize(thread, buckets);
}

}  // namespace kvorum::script
