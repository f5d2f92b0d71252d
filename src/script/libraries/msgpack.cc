// cmsgpack: MessagePack (msgpack.org) without the types bin and ext, as in Redis.

#include <algorithm>

#include "script/libraries/bytes.h"
#include "script/libraries/libraries.h"

namespace kvorum::script {
namespace {
namespace msgpack {

// Deeper tables are packed as nil, which also ends cycles.
constexpr int kPackDepthMax = 16;
constexpr int kLegacyUnpackDepthMax = 1000;  // without CostModel::full_lua
constexpr uint64_t kStepsPerPackedValue = 6;

constexpr unsigned kFixMap = 0x80, kFixArray = 0x90, kFixString = 0xa0, kFixNegative = 0xe0;
constexpr unsigned kNil = 0xc0, kFalse = 0xc2, kTrue = 0xc3;

// Consecutive tags of one type. A number follows the tag, and its size doubles from tag to tag.
struct Tags {
  unsigned first;
  unsigned last;
  size_t first_size;

  bool contain(unsigned tag) const { return first <= tag && tag <= last; }
  size_t size(unsigned tag) const { return first_size << (tag - first); }
};
constexpr Tags kReals{0xca, 0xcb, 4};
constexpr Tags kUnsigned{0xcc, 0xcf, 1};
constexpr Tags kSigned{0xd0, 0xd3, 1};
constexpr Tags kStrings{0xd9, 0xdb, 1};
constexpr Tags kArrays{0xdc, 0xdd, 2};
constexpr Tags kMaps{0xde, 0xdf, 2};

class Packer {
 public:
  Packer(lua_State* lua, StringBuilder& result) : lua_(lua), result_(result) {}

  void add_value(int index, int depth) {
    charge(kStepsPerPackedValue);
    switch (lua_type(lua_, index)) {
      case LUA_TSTRING:
        return add_string(string_at(lua_, index));
      case LUA_TNUMBER:
        return add_number(lua_tonumber(lua_, index));
      case LUA_TBOOLEAN:
        return add_tag(lua_toboolean(lua_, index) != 0 ? kTrue : kFalse);
      case LUA_TTABLE:
        return depth < kPackDepthMax ? add_table(index, depth) : add_tag(kNil);
      default:
        return add_tag(kNil);
    }
  }

 private:
  void add_tag(uint64_t tag) { result_.add(static_cast<char>(tag)); }

  // Uses the first tag that has room for `magnitude`.
  void add_tagged(Tags tags, uint64_t value, uint64_t magnitude) {
    unsigned tag = tags.first;
    while (tag < tags.last && magnitude >> 8 * tags.size(tag) != 0) ++tag;
    add_tag(tag);
    result_.add_integer(value, tags.size(tag), std::endian::big);
  }

  void add_count(uint64_t count, unsigned fix_tag, unsigned fix_count_max, Tags tags) {
    count <= fix_count_max ? add_tag(fix_tag + count) : add_tagged(tags, count, count);
  }

  void add_string(std::string_view text) {
    add_count(text.size(), kFixString, 31, kStrings);
    result_.add(text);
  }

  void add_number(double number) {
    const int64_t whole = to_integer(number);
    if (static_cast<double>(whole) != number) return add_real(number);
    const auto bits = static_cast<uint64_t>(whole);
    if (whole >= 0) return add_count(bits, 0, 127, kUnsigned);
    whole >= -32 ? add_tag(bits) : add_tagged(kSigned, bits, ~bits << 1);
  }

  void add_real(double number) {
    const unsigned tag = static_cast<float>(number) == number ? kReals.first : kReals.last;
    const size_t size = kReals.size(tag);
    add_tag(tag);
    result_.add_integer(real_to_bits(number, size), size, std::endian::big);
  }

  // A table is an array if its keys are 1 to n.
  void add_table(int table, int depth) {
    luaL_checkstack(lua_, 3, "too many values to pack");
    unsigned count = 0;
    double key_max = 0;
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1)) {
      charge(kStepsPerPackedValue);
      const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      key_max = key >= 1 && key == std::floor(key) ? std::max(key_max, key) : HUGE_VAL;
      ++count;
    }
    key_max == count ? add_array(table, count, depth) : add_map(table, count, depth);
  }

  void add_array(int table, unsigned count, int depth) {
    add_count(count, kFixArray, 15, kArrays);
    for (unsigned i = 1; i <= count; ++i) {
      lua_rawgeti(lua_, table, static_cast<int>(i));
      add_value(lua_gettop(lua_), depth + 1);
      lua_pop(lua_, 1);
    }
  }

  void add_map(int table, unsigned count, int depth) {
    add_count(count, kFixMap, 15, kMaps);
    const int key = lua_gettop(lua_) + 1;
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1)) {
      add_value(key, depth + 1);
      add_value(key + 1, depth + 1);
    }
  }

  lua_State* lua_;
  StringBuilder& result_;
};

// Tables grow element by element. A count in the input cannot be trusted, and reserving space would
// change the order of a map and the length of an array with holes from what they are in Redis.
class Unpacker {
 public:
  Unpacker(lua_State* lua, std::string_view input) : lua_(lua), rest_(input) {}

  size_t bytes_left() const { return rest_.size(); }

  void push_value(int depth) {
    charge(kStepsPerPackedValue);
    const unsigned tag = take_tag();
    if (tag < kFixMap || tag >= kFixNegative) return lua_pushinteger(lua_, extend_sign(tag, 1));
    if (tag < kFixArray) return push_map(tag - kFixMap, depth);
    if (tag < kFixString) return push_array(tag - kFixArray, depth);
    if (kArrays.contain(tag)) return push_array(take_number(kArrays, tag), depth);
    if (kMaps.contain(tag)) return push_map(take_number(kMaps, tag), depth);
    push_scalar(tag);
  }

 private:
  // Not part of push_value(), of which 8,000 frames must fit on the thread's stack.
  [[gnu::noinline]] void push_scalar(unsigned tag) {
    if (tag < kNil) return push_string(lua_, take(tag - kFixString));
    if (tag == kNil) return lua_pushnil(lua_);
    if (tag == kFalse || tag == kTrue) return lua_pushboolean(lua_, tag == kTrue ? 1 : 0);
    if (kStrings.contain(tag)) return push_string(lua_, take(take_number(kStrings, tag)));
    push_number(tag);
  }

  unsigned take_tag() { return static_cast<uint8_t>(take(1)[0]); }

  std::string_view take(size_t size) {
    if (size > rest_.size()) raise_error(lua_, "Missing bytes in input.");
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return bytes;
  }

  uint64_t take_number(const Tags& tags, unsigned tag) {
    return integer_from_bytes(take(tags.size(tag)), std::endian::big);
  }

  void push_number(unsigned tag) {
    if (kReals.contain(tag)) {
      lua_pushnumber(lua_, real_from_bits(take_number(kReals, tag), kReals.size(tag)));
    } else if (kSigned.contain(tag)) {
      lua_pushinteger(lua_, extend_sign(take_number(kSigned, tag), kSigned.size(tag)));
    } else if (kUnsigned.contain(tag)) {
      // As in Redis, numbers from 2^63 become negative.
      lua_pushinteger(lua_, static_cast<int64_t>(take_number(kUnsigned, tag)));
    } else {
      raise_error(lua_, "Bad data format in input.");
    }
  }

  void push_table(uint64_t count, int depth) {
    const bool fits = runs_full_lua()
                          ? count == 0 || lua_checkstack(lua_, 3) != 0
                          : depth < kLegacyUnpackDepthMax && lua_checkstack(lua_, 3) != 0;
    if (!fits) {
      raise_error(lua_, "stack overflow (the input is nested too deeply)");
    }
    lua_newtable(lua_);
  }

  void push_array(uint64_t count, int depth) {
    push_table(count, depth);
    for (uint64_t i = 1; i <= count; ++i) {
      push_value(depth + 1);
      lua_rawseti(lua_, -2, static_cast<int>(i));
    }
  }

  void push_map(uint64_t count, int depth) {
    push_table(count, depth);
    for (; count > 0; --count) {
      push_value(depth + 1);
      push_value(depth + 1);
      lua_rawset(lua_, -3);
    }
  }

  lua_State* lua_;
  std::string_view rest_;
};

int pack(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) return luaL_argerror(lua, 0, "MessagePack pack needs input.");
  StringBuilder result(lua);
  Packer packer(lua, result);
  for (int i = 1; i <= count; ++i) packer.add_value(i, 0);
  result.push_result();
  return 1;
}

// Returns the next offset (-1 at the end) and up to `limit` values. If `limit` and `offset` are
// both zero, it returns all values and no offset.
int unpack_values(lua_State* lua, int64_t limit, int64_t offset) {
  const std::string_view input = string_argument(lua, 1);
  const auto size = static_cast<int>(input.size());
  if (offset < 0 || limit < 0) {
    // Redis also prints the size in place of the limit.
    raise_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
                static_cast<int>(offset), size);
  }
  if (offset > size) {
    raise_error(lua, "Start offset %d greater than input length %d.", static_cast<int>(offset),
                size);
  }
  const bool wants_all = limit == 0 && offset == 0;
  Unpacker unpacker(lua, input.substr(static_cast<size_t>(offset)));
  if (runs_full_lua()) lua_settop(lua, 1);
  const int slots = runs_full_lua() && wants_all ? 1 : 2;  // for a value and the offset
  int count = 0;
  for (; unpacker.bytes_left() > 0 && (wants_all || count < limit); ++count) {
    luaL_checkstack(lua, slots,
                    "too many return values at once; use unpack_one or unpack_limit instead.");
    unpacker.push_value(0);
  }
  if (wants_all) return count;
  const auto left = static_cast<int>(unpacker.bytes_left());
  lua_pushinteger(lua, left == 0 ? -1 : size - left);
  lua_insert(lua, -count - 1);
  return count + 1;
}

int unpack(lua_State* lua) {
  return unpack_values(lua, 0, 0);
}

int unpack_one(lua_State* lua) {
  return unpack_values(lua, 1, luaL_optinteger(lua, 2, 0));
}

int unpack_limit(lua_State* lua) {
  const int64_t limit = luaL_checkinteger(lua, 2);
  return unpack_values(lua, limit, luaL_optinteger(lua, 3, 0));
}

}  // namespace msgpack
}  // namespace

void add_msgpack_functions(lua_State* lua) {
  set_function(lua, "pack", msgpack::pack);
  set_function(lua, "unpack", msgpack::unpack);
  set_function(lua, "unpack_one", msgpack::unpack_one);
  set_function(lua, "unpack_limit", msgpack::unpack_limit);
}

}  // namespace kvorum::script
