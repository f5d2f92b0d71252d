#include "script/conversion.h"

#include <algorithm>
#include <charconv>
#include <string>

#include "script/meter.h"
#include "script/numbers.h"

namespace kvorum::script {
namespace {

constexpr uint64_t kStepsPerValue = 8;
constexpr int kLegacyReplyDepthMax = 1000;  // without CostModel::full_lua
constexpr int kSlotsPerLevel = 5;
constexpr uint64_t kFrameBytes = 16;  // about what a reply needs besides its text

template <class Number>
Number number_in(std::string_view text) {
  Number number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

// Replaces the value on top of the stack with {[name] = value}.
void tag_value(lua_State* lua, const char* name) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, name);
}

// Reads what our own commands have written, so it need not check anything.
class ReplyPusher {
 public:
  ReplyPusher(lua_State* lua, std::string_view reply) : lua_(lua), rest_(reply) {}

  void push() {
    charge(kStepsPerValue);
    luaL_checkstack(lua_, kSlotsPerLevel, "reply");
    const char type = rest_.front();
    size_t size = 1;  // most lines are too short for memchr to pay off
    while (rest_[size] != '\r') ++size;
    const std::string_view line = take(size).substr(1);
    if (line == "-1" && (type == '$' || type == '*')) return lua_pushboolean(lua_, 0);
    switch (type) {
      case '$':
        return push_string(lua_, take(number_in<size_t>(line)));
      case ':':
        return lua_pushnumber(lua_, static_cast<double>(number_in<int64_t>(line)));
      case '+':
        return push_tagged(lua_, "ok", line);
      case '-':
        return push_tagged(lua_, "err", line);
      case '(':
        return push_tagged(lua_, "big_number", line);
      case '#':
        return lua_pushboolean(lua_, line == "t" ? 1 : 0);
      case ',':
        lua_pushnumber(lua_, number_in<double>(line));
        return tag_value(lua_, "double");
      case '=':
        return push_verbatim(take(number_in<size_t>(line)));
      case '*':
        return push_array(number_in<int>(line));
      case '%':
      case '~':
        return push_pairs(number_in<int>(line), type == '%');
      default:
        return lua_pushnil(lua_);
    }
  }

 private:
  // Also skips the line end.
  std::string_view take(size_t bytes) {
    const std::string_view taken = rest_.substr(0, bytes);
    rest_.remove_prefix(bytes + 2);
    return taken;
  }

  void push_verbatim(std::string_view text) {
    push_tagged(lua_, "string", text.substr(4));
    push_string(lua_, text.substr(0, 3));
    lua_setfield(lua_, -2, "format");
    tag_value(lua_, "verbatim_string");
  }

  void push_array(int count) {
    lua_createtable(lua_, count, 0);
    for (int i = 1; i <= count; ++i) {
      push();
      lua_rawseti(lua_, -2, i);
    }
  }

  void push_pairs(int count, bool has_values) {
    lua_newtable(lua_);
    for (int i = 0; i < count; ++i) {
      push();
      has_values ? push() : lua_pushboolean(lua_, 1);
      lua_rawset(lua_, -3);
    }
    tag_value(lua_, has_values ? "map" : "set");
  }

  lua_State* const lua_;
  std::string_view rest_;
};

std::string one_line(std::string_view text) {
  std::string line(text);
  std::ranges::replace(line, '\r', ' ');
  std::ranges::replace(line, '\n', ' ');
  return line;
}

std::string_view without_line_end(std::string_view text) {
  return text.substr(0, text.find_last_not_of("\r\n") + 1);
}

// It recurses up to 8,000 levels. Whatever needs local objects is kept out of those frames.
class ValueWriter {
 public:
  ValueWriter(lua_State* lua, resp::Protocol chosen, uint64_t bytes_max, resp::ReplyWriter& reply)
      : lua_(lua), chosen_(chosen), bytes_left_(bytes_max), reply_(reply) {}

  // Pops the value.
  void write(int depth) {
    charge(kStepsPerValue);
    take_room(kFrameBytes);
    const int top = lua_gettop(lua_);
    if (!has_stack_for(depth)) {
      write_too_deep();
    } else if (lua_istable(lua_, -1)) {
      write_table(depth + 1);
    } else {
      write_scalar();
    }
    lua_settop(lua_, top - 1);
  }

 private:
  // With four slots, a reply is cut at the same depth as in Redis.
  bool has_stack_for(int depth) {
    if (full_lua_) return lua_checkstack(lua_, 4) != 0;
    return depth <= kLegacyReplyDepthMax && lua_checkstack(lua_, kSlotsPerLevel) != 0;
  }

  [[gnu::noinline]] void write_too_deep() { reply_.error("ERR reached lua stack limit"); }

  void take_room(uint64_t bytes) {
    if (bytes > bytes_left_) stop(Stop::kMemory);
    bytes_left_ -= bytes;
  }

  std::string_view text(int index = -1) {
    const std::string_view bytes = string_at(lua_, index);
    charge(bytes.size() / kReplyBytesPerStep);
    take_room(bytes.size());
    return bytes;
  }

  // Up to the first zero byte.
  std::string_view c_text() { return text().data(); }

  [[gnu::noinline]] void write_scalar() {
    const int type = lua_type(lua_, -1);
    if (type == LUA_TSTRING) return reply_.bulk(text());
    if (type == LUA_TNUMBER) return reply_.integer(to_integer(lua_tonumber(lua_, -1)));
    if (type != LUA_TBOOLEAN) return reply_.null();
    const bool truth = lua_toboolean(lua_, -1) != 0;
    if (chosen_ == resp::Protocol::kResp3) return reply_.boolean(truth);
    truth ? reply_.integer(1) : reply_.null();
  }

  void write_table(int depth) {
    if (write_tagged()) return;
    if (push_field(lua_, "map", LUA_TTABLE)) return write_pairs(depth, true);
    if (push_field(lua_, "set", LUA_TTABLE)) return write_pairs(depth, false);
    write_array(depth);
  }

  // False unless the table stands for a single value.
  [[gnu::noinline]] bool write_tagged() {
    if (push_field(lua_, "err", LUA_TSTRING)) {
      reply_.error(without_line_end(c_text()));
    } else if (push_field(lua_, "ok", LUA_TSTRING)) {
      reply_.simple(one_line(c_text()));
    } else if (push_field(lua_, "double", LUA_TNUMBER)) {
      reply_.real(lua_tonumber(lua_, -1));
    } else if (push_field(lua_, "big_number", LUA_TSTRING)) {
      reply_.big_number(one_line(text()));
    } else {
      return write_verbatim();
    }
    return true;
  }

  bool write_verbatim() {
    const int top = lua_gettop(lua_);
    bool whole =
        push_field(lua_, "verbatim_string", LUA_TTABLE) && push_field(lua_, "format", LUA_TSTRING);
    if (whole) {
      char format[] = "   ";
      c_text().copy(format, 3);
      lua_pop(lua_, 1);
      whole = push_field(lua_, "string", LUA_TSTRING);
      if (whole) reply_.verbatim(format, text());
    }
    lua_settop(lua_, top);
    return whole;
  }

  void write_pairs(int depth, bool has_values) {
    size_t count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) ++count;
    charge(count);
    has_values ? reply_.map(count) : reply_.set(count);
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0;) {
      lua_pushvalue(lua_, -2);
      if (full_lua_ && !has_values) {
        lua_replace(lua_, -2);  // the unused value would take a slot at each level
        write(depth);
      } else {
        write(depth);
        has_values ? write(depth) : lua_pop(lua_, 1);
      }
    }
  }

  // It ends at the first nil.
  void write_array(int depth) {
    int count = 0;
    for (bool more = true; more; count += more ? 1 : 0) {
      lua_rawgeti(lua_, -1, count + 1);
      more = !lua_isnil(lua_, -1);
      lua_pop(lua_, 1);
    }
    charge(static_cast<uint64_t>(count));
    reply_.array(static_cast<size_t>(count));
    for (int i = 1; i <= count; ++i) {
      lua_rawgeti(lua_, -1, i);
      write(depth);
    }
  }

  lua_State* const lua_;
  const resp::Protocol chosen_;
  const bool full_lua_ = runs_full_lua();
  uint64_t bytes_left_;
  resp::ReplyWriter& reply_;
};

}  // namespace

void push_reply(lua_State* lua, std::string_view reply) {
  ReplyPusher(lua, reply).push();
}

void push_tagged(lua_State* lua, const char* name, std::string_view text) {
  push_string(lua, text);
  tag_value(lua, name);
}

bool push_field(lua_State* lua, const char* name, int type) {
  charge(4);
  lua_pushstring(lua, name);
  lua_rawget(lua, -2);
  if (lua_type(lua, -1) == type) return true;
  lua_pop(lua, 1);
  return false;
}

void write_value(lua_State* lua, resp::Protocol chosen, uint64_t bytes_max,
                 resp::ReplyWriter& reply) {
  reply.expect_at_most(bytes_max);
  ValueWriter(lua, chosen, bytes_max, reply).write(0);
}

}  // namespace kvorum::script
