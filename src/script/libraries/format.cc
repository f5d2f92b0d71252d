// string.format. Lua's own casts numbers in ways whose results depend on the processor.
//
//   directive = "%" options letter
//   options   = 0*5flag 0*2digit ["." 0*2digit]

#include <algorithm>
#include <cstdio>

#include "script/libraries/bytes.h"
#include "script/libraries/libraries.h"

namespace kvorum::script {
namespace {

struct FormatDirective {
  std::string_view options;
  char letter;
};

// `text` follows the '%' and ends with a zero byte.
FormatDirective parse_format_directive(lua_State* lua, const char* text) {
  constexpr std::string_view kFlags = " #+-0";
  size_t size = 0;
  while (kFlags.find(text[size]) != std::string_view::npos) {
    if (++size > kFlags.size()) raise_error(lua, "invalid format (repeated flags)");
  }
  const auto skip_number = [&] {
    for (int digits = 1; is_decimal_digit(text[size]); ++digits, ++size) {
      if (digits > 2) raise_error(lua, "invalid format (width or precision too long)");
    }
  };
  skip_number();
  if (text[size] == '.') {
    ++size;
    skip_number();
  }
  return {{text, size}, text[size]};
}

// As in Lua, the text ends at a zero byte.
template <class Value>
void add_printed(StringBuilder& result, FormatDirective directive, Value value) {
  std::array<char, 16> format{'%'};
  char* end = std::ranges::copy(directive.options, format.data() + 1).out;
  if (std::is_same_v<Value, int64_t> || std::is_same_v<Value, uint64_t>) *end++ = 'j';
  *end = directive.letter;
  std::array<char, 512> text{};  // "%.99f" prints up to 410 characters.
  std::snprintf(text.data(), text.size(), format.data(), value);
  const std::string_view printed = text.data();
  charge((16 + printed.size()) * (std::is_same_v<Value, double> ? 3 : 1));
  result.add(printed);
}

void add_lua_literal(StringBuilder& result, std::string_view text) {
  charge(text.size() / 2);
  result.add('"');
  for (const char byte : text) {
    if (byte == '\0' || byte == '\r') {
      result.add(byte == '\0' ? "\\000" : "\\r");
      continue;
    }
    if (byte == '"' || byte == '\\' || byte == '\n') result.add('\\');
    result.add(byte);
  }
  result.add('"');
}

void add_padded_string(StringBuilder& result, FormatDirective directive, std::string_view text) {
  constexpr size_t kWidthMax = 99;
  if (text.size() > kWidthMax && directive.options.find('.') == std::string_view::npos) {
    result.add(text);
  } else {
    add_printed(result, directive, text.data());
  }
}

int to_character_code(double number) {
  return std::abs(number) < 0x1p31 ? static_cast<int>(number) : 0;
}

void add_formatted(lua_State* lua, StringBuilder& result, FormatDirective directive, int argument) {
  const auto number = [&] { return luaL_checknumber(lua, argument); };
  switch (directive.letter) {
    case 's':
      return add_padded_string(result, directive, string_argument(lua, argument));
    case 'q':
      return add_lua_literal(result, string_argument(lua, argument));
    case 'c':
      return add_printed(result, directive, to_character_code(number()));
    case 'd':
    case 'i':
      return add_printed(result, directive, to_integer(number()));
    case 'o':
    case 'u':
    case 'x':
    case 'X':
      return add_printed(result, directive, to_unsigned(number()));
    case 'e':
    case 'E':
    case 'f':
    case 'g':
    case 'G':
      return add_printed(result, directive, canonical(number()));
    default:
      raise_error(lua, "invalid option '%%%c' to 'format'", directive.letter);
  }
}

int string_format(lua_State* lua) {
  const int argument_count = lua_gettop(lua);
  const std::string_view format = string_argument(lua, 1);
  charge(format.size() / 2);
  StringBuilder result(lua);
  int argument = 1;
  for (const char* next = format.data(); next < format.data() + format.size(); ++next) {
    const bool escaped = *next == '%';
    if (escaped) ++next;
    if (!escaped || *next == '%') {
      result.add(*next);
      continue;
    }
    if (++argument > argument_count) return luaL_argerror(lua, argument, "no value");
    const FormatDirective directive = parse_format_directive(lua, next);
    add_formatted(lua, result, directive, argument);
    next += directive.options.size();
  }
  result.push_result();
  return 1;
}

}  // namespace

void add_format_function(lua_State* lua) {
  set_function(lua, "format", string_format);
}

}  // namespace kvorum::script
