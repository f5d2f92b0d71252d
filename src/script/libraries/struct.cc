// struct: binary records, with the sizes and the default byte order of x86-64. A format has:
//
//   b h l i[n]     signed integers         c[n]  n bytes; with c0, the size comes from the values
//   B H L I[n] T   unsigned integers       s     a string and a zero byte
//   f d            float, double           x     a byte of padding
//   < >            little and big endian   ![n]  align fields to at most n bytes

#include <algorithm>

#include "script/libraries/bytes.h"
#include "script/libraries/libraries.h"

namespace kvorum::script {
namespace {
namespace record {

constexpr uint64_t kStepsPerField = 6;
constexpr int kIntegerBytesMax = 32;

enum class Type : uint8_t { kSigned, kUnsigned, kReal, kBytes, kString, kPadding, kSetting };

struct Field {
  Type type;
  size_t size;
};

// Reads the first argument.
class Format {
 public:
  explicit Format(lua_State* lua) : lua_(lua), rest_(luaL_checkstring(lua, 1)) {}

  bool at_end() const { return *rest_ == '\0'; }
  std::endian order() const { return order_; }

  Field take_field() {
    charge(kStepsPerField);
    option_ = *rest_++;
    const Type integer = option_ >= 'a' ? Type::kSigned : Type::kUnsigned;
    switch (option_) {
      case 'b':
      case 'B':
        return {integer, 1};
      case 'h':
      case 'H':
        return {integer, 2};
      case 'l':
      case 'L':
      case 'T':
        return {integer, 8};
      case 'i':
      case 'I':
        return {integer, take_integer_size()};
      case 'f':
        return {Type::kReal, 4};
      case 'd':
        return {Type::kReal, 8};
      case 'c':
        return {Type::kBytes, take_number(1)};
      case 's':
        return {Type::kString, 0};
      case 'x':
        return {Type::kPadding, 1};
      default:
        return {Type::kSetting, 0};
    }
  }

  // Call this after a field of type kSetting.
  void apply_setting() {
    if (option_ == '<' || option_ == '>') {
      order_ = option_ == '<' ? std::endian::little : std::endian::big;
    } else if (option_ == '!') {
      alignment_ = take_number(8);
      if (!std::has_single_bit(alignment_)) {
        raise_error(lua_, "alignment %d is not a power of 2", static_cast<int>(alignment_));
      }
    } else if (option_ != ' ') {
      luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", option_));
    }
  }

  bool option_is_alphanumeric() const {
    const int folded = option_ | 0x20;
    return is_decimal_digit(option_) || (folded >= 'a' && folded <= 'z');
  }

  size_t padding_before(Field field, size_t offset) const {
    if (field.size == 0 || field.type == Type::kBytes) return 0;
    const size_t mask = std::min(field.size, alignment_) - 1;
    return ((~offset & mask) + 1) & mask;
  }

 private:
  size_t take_number(size_t if_missing) {
    if (!is_decimal_digit(*rest_)) return if_missing;
    size_t number = 0;
    for (; is_decimal_digit(*rest_); ++rest_) {
      charge(1);
      number = 10 * number + static_cast<size_t>(*rest_ - '0');
      if (number > INT32_MAX) raise_error(lua_, "integral size overflow");
    }
    return number;
  }

  size_t take_integer_size() {
    const size_t size = take_number(4);
    if (size <= kIntegerBytesMax) return size;
    raise_error(lua_, "integral size %d is larger than limit of %d", static_cast<int>(size),
                kIntegerBytesMax);
  }

  lua_State* lua_;
  const char* rest_;
  char option_ = '\0';
  std::endian order_ = std::endian::little;
  size_t alignment_ = 1;
};

void add_argument(lua_State* lua, int argument, Field field, std::endian order,
                  StringBuilder& result) {
  if (field.type == Type::kBytes || field.type == Type::kString) {
    const std::string_view text = string_argument(lua, argument);
    // Redis also blames the next argument.
    if (text.size() < field.size) luaL_argerror(lua, argument + 1, "string too short");
    result.add(field.size == 0 ? text : text.substr(0, field.size));
    if (field.type == Type::kString) result.add('\0');
    return;
  }
  const double number = luaL_checknumber(lua, argument);
  const uint64_t bits =
      field.type == Type::kReal ? real_to_bits(number, field.size) : to_unsigned(number);
  result.add_integer(bits, field.size, order);
}

int pack(lua_State* lua) {
  Format format(lua);
  lua_pushnil(lua);  // A missing argument is nil, not the builder's value.
  StringBuilder result(lua);
  int argument = 1;
  while (!format.at_end()) {
    const Field field = format.take_field();
    result.add_integer(0, format.padding_before(field, result.size()), format.order());
    if (field.type == Type::kSetting) {
      format.apply_setting();
    } else if (field.type == Type::kPadding) {
      result.add('\0');
    } else {
      add_argument(lua, ++argument, field, format.order(), result);
    }
  }
  result.push_result();
  return 1;
}

std::string_view slice(lua_State* lua, std::string_view data, size_t offset, size_t size) {
  if (offset > data.size() || size > data.size() - offset) {
    luaL_argerror(lua, 2, "data string too short");
  }
  return data.substr(offset, size);
}

// Includes the zero byte.
size_t string_size(lua_State* lua, std::string_view rest) {
  const size_t end = std::min(rest.find('\0'), rest.size());
  charge_bytes(end);
  if (end == rest.size()) raise_error(lua, "unfinished string in data");
  return end + 1;
}

size_t pop_size(lua_State* lua, int argument_count) {
  if (lua_gettop(lua) == argument_count || lua_isnumber(lua, -1) == 0) {
    raise_error(lua, "format 'c0' needs a previous size");
  }
  const size_t size = to_unsigned(lua_tonumber(lua, -1));
  lua_pop(lua, 1);
  return size;
}

void push_field(lua_State* lua, Type type, std::string_view bytes, std::endian order) {
  if (type == Type::kBytes) return push_string(lua, bytes);
  if (type == Type::kString) return push_string(lua, bytes.substr(0, bytes.size() - 1));
  const uint64_t bits = integer_from_bytes(bytes, order);
  if (type == Type::kSigned) lua_pushinteger(lua, extend_sign(bits, bytes.size()));
  if (type == Type::kUnsigned) lua_pushnumber(lua, static_cast<double>(bits));
  if (type == Type::kReal) lua_pushnumber(lua, real_from_bits(bits, bytes.size()));
}

int unpack(lua_State* lua) {
  Format format(lua);
  const std::string_view data = string_argument(lua, 2);
  const int64_t position = luaL_optinteger(lua, 3, 1);
  if (position == 0) return luaL_argerror(lua, 3, "offset must be 1 or greater");
  size_t offset = static_cast<size_t>(position) - 1;
  const int argument_count = lua_gettop(lua);
  while (!format.at_end()) {
    const Field field = format.take_field();
    offset += format.padding_before(field, offset);
    std::string_view bytes = slice(lua, data, offset, field.size);
    luaL_checkstack(lua, 2, "too many results");
    if (field.type == Type::kSetting) {
      format.apply_setting();
    } else if (field.type == Type::kString) {
      bytes = data.substr(offset, string_size(lua, data.substr(offset)));
    } else if (field.type == Type::kBytes && field.size == 0) {
      bytes = slice(lua, data, offset, pop_size(lua, argument_count));
    }
    push_field(lua, field.type, bytes, format.order());
    offset += bytes.size();
  }
  lua_pushinteger(lua, static_cast<int64_t>(offset + 1));
  return lua_gettop(lua) - argument_count;
}

int measure(lua_State* lua) {
  Format format(lua);
  size_t size = 0;
  while (!format.at_end()) {
    const Field field = format.take_field();
    if (field.type == Type::kString) return luaL_argerror(lua, 1, "option 's' has no fixed size");
    if (field.type == Type::kBytes && field.size == 0) {
      return luaL_argerror(lua, 1, "option 'c0' has no fixed size");
    }
    // As in Redis, unknown letters and digits are ignored here.
    if (!format.option_is_alphanumeric()) format.apply_setting();
    size += format.padding_before(field, size) + field.size;
  }
  lua_pushnumber(lua, static_cast<double>(size));
  return 1;
}

}  // namespace record
}  // namespace

void add_struct_functions(lua_State* lua) {
  set_function(lua, "pack", record::pack);
  set_function(lua, "unpack", record::unpack);
  set_function(lua, "size", record::measure);
}

}  // namespace kvorum::script
