// The internal structures and functions of Lua 5.1.5 (lobject.h, lstate.h), which Debian has no
// headers for. Structures that we never allocate end after the last member that we use.
#pragma once

#include <cstddef>
#include <cstdint>

#include "script/lua.h"

namespace kvorum::script::layout {

static_assert(std::string_view(LUA_RELEASE) == "Lua 5.1.5");

// Bits of `marked`.
inline constexpr uint8_t kWhites = 3;
inline constexpr uint8_t kBlack = 4;
inline constexpr uint8_t kReadOnlyMark = 128;  // ours; the collector preserves it
// The type of a key whose value is nil, and whose object may have been collected.
inline constexpr int kDeadKey = 11;

struct Object {
  Object* next;
  uint8_t type;
  uint8_t marked;
};

// Its bytes follow, and a zero.
struct String {
  String* next;
  uint8_t type;
  uint8_t marked;
  uint8_t reserved;
  uint32_t hash;
  size_t size;
};

struct Value {
  union {
    void* pointer;
    double number;
    int boolean;
  };
  int type;
};

struct Node {
  Value value;
  Value key;
  Node* next;
};

struct Table {
  Object* next;
  uint8_t type;
  uint8_t marked;
  uint8_t absent_metamethods;
  uint8_t node_bits;
  Table* metatable;
  Value* array;
  Node* nodes;
  Node* free_end;  // no node from here on is free
  Object* gray;
  int array_size;
};

struct Prototype {
  Object object;
  Value* constants;
  const uint32_t* code;
  void* other_arrays[5];
  int sizes_and_lines[8];
  Object* gray;
  uint8_t upvalues;
  uint8_t parameters;
  uint8_t is_vararg;
  uint8_t registers;
};

struct Closure {
  Object* next;
  uint8_t type;
  uint8_t marked;
  uint8_t is_c;
  Object* gray;
  Table* environment;
  union {
    Prototype* prototype;  // unless is_c
    lua_CFunction function;
  };
};

struct Frame {
  Value* base;
  Value* function;
  Value* top;
  const uint32_t* next_instruction;
  int results;
  int tail_calls;
};

struct Global {
  String** buckets;
  uint32_t strings;
  int bucket_count;
  lua_Alloc allocate;
  void* context;
  uint8_t current_white;
  uint8_t collector_phase;  // 0 between two cycles
  int swept_buckets;
  Object* lists[6];
  char* buffer;
  size_t buffer_used;
  size_t buffer_size;
  size_t threshold_bytes;  // at which the collector takes its next step
  size_t total_bytes;
};

struct Thread {
  Object object;
  Value* top;
  Value* base;
  Global* global;
  Frame* frame;
  const uint32_t* next_instruction;
  Value* stack_last;
  Value* stack;
  Frame* frames_end;
  Frame* frames;
  int stack_size;
  int frame_count;  // allocated
  uint16_t c_calls[2];
  uint8_t hook_flags[2];
  int hook_counts[2];
  lua_Hook hook;
  Value environments[2];
  Object* lists[2];
  const void* catcher;  // where an error jumps to
};

using ProtectedWork = void (*)(Thread* thread, void* context);

inline Thread* thread_of(lua_State* lua) {
  return reinterpret_cast<Thread*>(lua);
}

// NOLINTBEGIN(readability-identifier-naming)
extern "C" {
extern const Value luaO_nilobject_;
void luaC_barrierback(Thread* thread, Table* table);
void luaC_fullgc(Thread* thread);
void luaC_step(Thread* thread);
void luaD_call(Thread* thread, Value* function, int results);
int luaD_pcall(Thread* thread, ProtectedWork work, void* context, ptrdiff_t top, ptrdiff_t handler);
int luaD_poscall(Thread* thread, Value* first_result);
int luaD_precall(Thread* thread, Value* function, int results);
void luaD_reallocCI(Thread* thread, int frame_count);
void* luaF_findupval(Thread* thread, Value* variable);
void luaG_aritherror(Thread* thread, const Value* first, const Value* second);
void luaG_concaterror(Thread* thread, Value* first, Value* second);
[[noreturn]] void luaG_errormsg(Thread* thread);
[[noreturn]] void luaG_runerror(Thread* thread, const char* format, ...);
void luaG_typeerror(Thread* thread, const Value* value, const char* operation);
const Value* luaH_get(Table* table, const Value* key);
int luaH_getn(Table* table);
const Value* luaH_getnum(Table* table, int key);
const Value* luaH_getstr(Table* table, String* key);
int luaH_next(Thread* thread, Table* table, Value* key);
Value* luaH_set(Thread* thread, Table* table, const Value* key);
Value* luaH_setnum(Thread* thread, Table* table, int key);
Value* luaH_setstr(Thread* thread, Table* table, String* key);
void* luaM_realloc_(Thread* thread, void* block, size_t old_size, size_t size);
String* luaS_newlstr(Thread* thread, const char* bytes, size_t size);
void luaS_resize(Thread* thread, int bucket_count);
}
// NOLINTEND(readability-identifier-naming)

}  // namespace kvorum::script::layout
