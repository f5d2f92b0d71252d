// What Lua and cjson call instead of some functions of the C library and of Lua itself (see
// CMakeLists.txt). One instruction can copy or compare megabytes, and a library function can loop
// without any instruction, so that work is charged here. Results that would differ between nodes
// are made equal.

#include <algorithm>
#include <charconv>
#include <csetjmp>
#include <cstdarg>
#include <cstdio>
#include <cstring>

#include "script/lua.h"
#include "script/meter.h"
#include "script/numbers.h"

extern "C" int fpconv_g_fmt(char* text, double number, int precision);

namespace kvorum::script {
namespace {

constexpr uint64_t kStepsPerConversion = 20;
constexpr size_t kSmallBytesMax = 512;

// As "%.14g", but faster.
int write_lua_number(char* text, double number) {
  char* const limit = text + LUAI_MAXNUMBER2STR - 1;
  const int64_t whole = to_integer(number);
  const bool is_whole =
      static_cast<double>(whole) == number && whole != 0 && std::abs(number) < 1e14;
  char* const end =
      is_whole ? std::to_chars(text, limit, whole).ptr
               : std::to_chars(text, limit, canonical(number), std::chars_format::general, 14).ptr;
  *end = '\0';
  return static_cast<int>(end - text);
}

// As with copies, the compiler may or may not have turned a search of a short string into a call.
size_t charge_search(size_t bytes) {
  if (bytes > kSmallBytesMax) surcharge(bytes / 32);
  return bytes;
}

// Most numbers in arguments are short and whole, and strtod is slow. 0: `text` is something else.
size_t read_short_integer(const char* text, double& number) {
  constexpr size_t kDigitsMax = 15;
  int64_t whole = 0;
  size_t size = 0;
  for (; size < kDigitsMax && text[size] >= '0' && text[size] <= '9'; ++size) {
    whole = 10 * whole + (text[size] - '0');
  }
  number = static_cast<double>(whole);
  return text[size] == '\0' ? size : 0;
}

}  // namespace

extern "C" {

// Only functions that scripts cannot reach use these. Lua's archive refers to them in a way that
// would not work in a shared library if they were those of the C library.
FILE* kvorum_lua_stdin = stdin;
FILE* kvorum_lua_stdout = stdout;
FILE* kvorum_lua_stderr = stderr;

// cjson's buffers. Each block begins with its size.
void* kvorum_lua_realloc(void* bytes, size_t size) {
  size_t* block = bytes == nullptr ? nullptr : static_cast<size_t*>(bytes) - 1;
  const size_t whole = std::max(size, size + sizeof(size_t));
  block = static_cast<size_t*>(resize_block(block, block == nullptr ? 0 : *block, whole));
  *block = whole;
  return block + 1;
}

// The decoder asks for a buffer as long as its input. The encoder begins with a small one.
void* kvorum_lua_malloc(size_t size) {
  constexpr size_t kEncoderBytes = 1024;
  if (size > kEncoderBytes) surcharge(size / 4);
  return kvorum_lua_realloc(nullptr, size);
}

void kvorum_lua_free(void* bytes) {
  if (bytes == nullptr) return;
  size_t* block = static_cast<size_t*>(bytes) - 1;
  resize_block(block, *block, 0);
}

// Small copies are free, because the compiler may or may not have turned them into calls.
void* kvorum_lua_memcpy(void* to, const void* from, size_t size) {
  if (size > kSmallBytesMax) charge_bytes(size);
  return size == 0 ? to : std::memcpy(to, from, size);
}

// A new string is compared with all others that have its hash.
int kvorum_lua_memcmp(const void* first, const void* second, size_t size) {
  charge(1);
  charge_bytes(size);
  return size == 0 ? 0 : std::memcmp(first, second, size);
}

// The name of a chunk and the mode of a weak table can be long, and are searched again and again.
size_t kvorum_lua_strlen(const char* text) {
  return charge_search(std::strlen(text));
}

size_t kvorum_lua_strcspn(const char* text, const char* wanted) {
  return charge_search(std::strcspn(text, wanted));
}

const char* kvorum_lua_strchr(const char* text, int wanted) {
  const char* found = std::strchr(text, wanted);
  charge_search(found != nullptr ? static_cast<size_t>(found - text) : 2 * std::strlen(text));
  return found;
}

int kvorum_lua_strcoll(const char* first, const char* second) {
  size_t same = 0;
  while (first[same] == second[same] && first[same] != '\0') ++same;
  charge(1 + same / 4);
  if (Meter& meter = current_meter(); meter.cost_model().thorough) {
    meter.charge(1);
    meter.touch(first);
    meter.touch(second);
  }
  return static_cast<unsigned char>(first[same]) - static_cast<unsigned char>(second[same]);
}

// The callers go on to skip spaces.
double kvorum_lua_strtod(const char* text, char** end) {
  double number = 0;
  if (const size_t digits = read_short_integer(text, number); digits > 0) {
    *end = const_cast<char*>(text) + digits;
    charge(digits + (current_meter().cost_model().thorough ? 2 : kStepsPerConversion));
    return number;
  }
  number = std::strtod(text, end);
  charge(kStepsPerConversion + static_cast<size_t>(*end - text) + std::strspn(*end, " \t\n\v\f\r"));
  if (std::isnan(number) && **end == '(') charge(std::strlen(*end));  // it has looked for the ')'
  return canonical(number);
}

// Only glibc 2.38 and later take "0b" as a prefix in base 2. Here the number ends after the 0.
unsigned long kvorum_lua_strtoul(const char* text, char** end, int base) {
  charge(std::strlen(text));
  const unsigned long number = std::strtoul(text, end, base);
  if (base != 2) return number;
  const auto unread = *end - std::find_if(text, static_cast<const char*>(*end),
                                          [](char c) { return c == 'b' || c == 'B'; });
  *end -= unread;
  return unread == 0 ? number : 0;
}

// The name that an archive uses if it was compiled as C23.
unsigned long kvorum_lua_isoc23_strtoul(const char* text, char** end, int base) {
  return kvorum_lua_strtoul(text, end, base);
}

int kvorum_lua_sprintf_chk(char* text, int, size_t size, const char* format, ...) {
  va_list args;
  va_start(args, format);
  const int written = std::strcmp(format, LUA_NUMBER_FMT) == 0
                          ? write_lua_number(text, va_arg(args, double))
                          : std::vsnprintf(text, size, format, args);
  va_end(args);
  const bool is_whole = std::memchr(text, '.', static_cast<size_t>(written)) == nullptr;
  charge(is_whole && current_meter().cost_model().thorough ? kStepsPerConversion / 4
                                                           : kStepsPerConversion);
  return written;
}

// Sanitizers only follow the plain function.
void kvorum_lua_longjmp_chk(std::jmp_buf target, int value) {
  constexpr uint64_t kStepsPerError = 50;
  charge(kStepsPerError);
  std::longjmp(target, value);
}

int kvorum_lua_fpconv_g_fmt(char* text, double number, int precision) {
  charge(2 * kStepsPerConversion);
  surcharge(kStepsPerConversion);
  return fpconv_g_fmt(text, canonical(number), precision);
}

int kvorum_lua_lua_next(lua_State* lua, int table) {
  charge(4);
  return lua_next(lua, table);
}

void kvorum_lua_lua_rawgeti(lua_State* lua, int table, int index) {
  charge(2);
  lua_rawgeti(lua, table, index);
}

// What tostring() shows: the offset in the heap.
uintptr_t kvorum_lua_lua_topointer(lua_State* lua, int index) {
  return static_cast<uint32_t>(reinterpret_cast<uintptr_t>(lua_topointer(lua, index)));
}

lua_Integer kvorum_lua_lua_tointeger(lua_State* lua, int index) {
  return to_integer(lua_tonumber(lua, index));
}

void kvorum_lua_luaL_addlstring(luaL_Buffer* buffer, const char* bytes, size_t size) {
  charge(1 + size / 8);
  surcharge(1);
  luaL_addlstring(buffer, bytes, size);
}

// The buffer was filled byte by byte.
void kvorum_lua_luaL_pushresult(luaL_Buffer* buffer) {
  surcharge(static_cast<uint64_t>(buffer->p - buffer->buffer) / 4);
  luaL_pushresult(buffer);
}

int kvorum_lua_lua_lessthan(lua_State* lua, int first, int second) {
  surcharge(3);
  return lua_lessthan(lua, first, second);
}

}  // extern "C"
}  // namespace kvorum::script
