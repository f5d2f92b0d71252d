// The functions of the string library that take a pattern.

#include <algorithm>

#include "script/libraries/bytes.h"
#include "script/libraries/libraries.h"
#include "script/libraries/matcher.h"

namespace kvorum::script {
namespace {

// The third argument of find and match, as an offset.
size_t search_start(lua_State* lua, std::string_view subject) {
  const int64_t size = std::ssize(subject);
  const int64_t position = luaL_optinteger(lua, 3, 1);
  const int64_t offset = position < 0 ? position + size : position - 1;
  return static_cast<size_t>(std::clamp<int64_t>(offset, 0, size));
}

bool is_plain_pattern(const char* pattern) {
  const size_t plain = std::strcspn(pattern, "$%(*+-.?[^");
  charge(plain / 4);
  return pattern[plain] == '\0';
}

int push_no_match(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

int push_match_positions(lua_State* lua, size_t begin, size_t end) {
  lua_pushnumber(lua, static_cast<double>(begin + 1));
  lua_pushnumber(lua, static_cast<double>(end));
  return 2;
}

int find_plain(lua_State* lua, std::string_view subject, std::string_view wanted, size_t from) {
  if (wanted.empty()) return push_match_positions(lua, from, from);
  while (from + wanted.size() <= subject.size()) {
    const size_t begin = std::min(subject.find(wanted[0], from), subject.size());
    const auto difference = std::ranges::mismatch(wanted, subject.substr(begin)).in1;
    const auto same = static_cast<size_t>(difference - wanted.begin());
    charge_bytes(begin - from);
    charge(2 + same / 8);
    if (same == wanted.size()) return push_match_positions(lua, begin, begin + same);
    from = begin + 1;
  }
  return push_no_match(lua);
}

int string_find(lua_State* lua) {
  const std::string_view subject = string_argument(lua, 1);
  const std::string_view pattern = string_argument(lua, 2);
  const size_t from = search_start(lua, subject);
  if (lua_toboolean(lua, 4) != 0 || is_plain_pattern(pattern.data())) {
    return find_plain(lua, subject, pattern, from);
  }
  const bool anchored = pattern.starts_with('^');
  Matcher matcher(lua, subject, pattern.data() + (anchored ? 1 : 0));
  if (!matcher.search(from, anchored)) return push_no_match(lua);
  const int positions = push_match_positions(lua, matcher.begin(), matcher.end());
  return positions + (matcher.has_captures() ? matcher.push_captures() : 0);
}

int string_match(lua_State* lua) {
  const std::string_view subject = string_argument(lua, 1);
  const char* pattern = luaL_checkstring(lua, 2);
  const bool anchored = *pattern == '^';
  Matcher matcher(lua, subject, anchored ? pattern + 1 : pattern);
  if (!matcher.search(search_start(lua, subject), anchored)) return push_no_match(lua);
  return matcher.push_captures();
}

// An empty match must not be found twice.
size_t offset_after_match(const Matcher& matcher) {
  return std::max(matcher.end(), matcher.begin() + 1);
}

int iterate_matches(lua_State* lua) {
  constexpr int kSubject = lua_upvalueindex(1);
  constexpr int kPattern = lua_upvalueindex(2);
  constexpr int kOffset = lua_upvalueindex(3);
  Matcher matcher(lua, string_at(lua, kSubject), lua_tostring(lua, kPattern));
  if (!matcher.search(static_cast<size_t>(lua_tonumber(lua, kOffset)), false)) return 0;
  lua_pushnumber(lua, static_cast<double>(offset_after_match(matcher)));
  lua_replace(lua, kOffset);
  return matcher.push_captures();
}

int string_gmatch(lua_State* lua) {
  for (const int number : {1, 2}) string_argument(lua, number);
  lua_settop(lua, 2);
  lua_pushnumber(lua, 0);
  lua_pushcclosure(lua, iterate_matches, 3);
  return 1;
}

constexpr int kReplacementArgument = 3;

void expand_replacement(lua_State* lua, const Matcher& matcher, StringBuilder& result) {
  const std::string_view text = string_at(lua, kReplacementArgument);
  charge(2 + text.size() / 2);
  for (size_t i = 0; i < text.size(); ++i) {
    const bool escaped = text[i] == '%';
    if (escaped) ++i;
    const char byte = i < text.size() ? text[i] : '\0';
    if (!escaped || !is_decimal_digit(byte)) {
      result.add(byte);
    } else if (byte == '0') {
      result.add(matcher.matched());
    } else {
      matcher.push_capture(static_cast<size_t>(byte - '1'));
      result.add(string_at(lua, -1));
      lua_pop(lua, 1);
    }
  }
}

// Asks a table or a function.
void request_replacement(lua_State* lua, const Matcher& matcher, StringBuilder& result) {
  charge(8);
  if (lua_istable(lua, kReplacementArgument)) {
    matcher.push_capture(0);
    lua_gettable(lua, kReplacementArgument);
  } else {
    lua_pushvalue(lua, kReplacementArgument);
    lua_call(lua, matcher.push_captures(), 1);
  }
  const bool replaces = lua_toboolean(lua, -1) != 0;
  if (replaces && lua_isstring(lua, -1) == 0) {
    raise_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  }
  result.add(replaces ? string_at(lua, -1) : matcher.matched());
  lua_pop(lua, 1);
}

int string_gsub(lua_State* lua) {
  const std::string_view subject = string_argument(lua, 1);
  const char* pattern = luaL_checkstring(lua, 2);
  const auto count_max = static_cast<int>(luaL_optinteger(lua, 4, std::ssize(subject) + 1));
  const bool is_text = lua_isstring(lua, kReplacementArgument) != 0;
  const int type = lua_type(lua, kReplacementArgument);
  if (!is_text && type != LUA_TTABLE && type != LUA_TFUNCTION) {
    return luaL_argerror(lua, kReplacementArgument, "string/function/table expected");
  }
  const auto add_replacement = is_text ? expand_replacement : request_replacement;
  const bool anchored = *pattern == '^';
  Matcher matcher(lua, subject, anchored ? pattern + 1 : pattern);
  StringBuilder result(lua);
  size_t copied = 0;
  size_t from = 0;
  int count = 0;
  while (count < count_max && matcher.search(from, anchored)) {
    result.add(subject.substr(copied, matcher.begin() - copied));
    add_replacement(lua, matcher, result);
    copied = matcher.end();
    from = offset_after_match(matcher);
    ++count;
    if (anchored) break;
  }
  result.add(subject.substr(copied));
  result.push_result();
  lua_pushinteger(lua, count);
  return 2;
}

}  // namespace

void add_pattern_functions(lua_State* lua) {
  set_function(lua, "find", string_find);
  set_function(lua, "match", string_match);
  set_function(lua, "gsub", string_gsub);
  set_function(lua, "gmatch", string_gmatch);
  lua_getfield(lua, -1, "gmatch");
  lua_setfield(lua, -2, "gfind");
}

}  // namespace kvorum::script
