// What the libraries use to build strings and to put numbers into them.
#pragma once

#include <array>
#include <cstring>

#include "script/lua.h"
#include "script/meter.h"
#include "script/numbers.h"

namespace kvorum::script {

// Unlike luaL_Buffer, this lets the caller use the stack meanwhile, and copies in blocks. It pushes
// one value, which owns the memory and has to stay in its place.
class StringBuilder {
 public:
  explicit StringBuilder(lua_State* lua) : lua_(lua), slot_(lua_gettop(lua) + 1) {
    lua_pushnil(lua);
  }
  StringBuilder(const StringBuilder&) = delete;
  StringBuilder& operator=(const StringBuilder&) = delete;

  void add(char byte) { *extend(1) = byte; }
  void add(std::string_view text) { text.copy(extend(text.size()), text.size()); }
  // Bytes beyond the eighth are zero.
  void add_integer(uint64_t value, size_t size, std::endian order) {
    char* bytes = extend(size);
    for (size_t i = 0; i < size; ++i, value >>= 8) {
      bytes[order == std::endian::little ? i : size - 1 - i] = static_cast<char>(value);
    }
  }

  size_t size() const { return size_; }
  void push_result() const { lua_pushlstring(lua_, bytes_, size_); }

 private:
  // The allocation pays for filling the memory.
  char* extend(size_t count) {
    if (count > capacity_ - size_) {
      capacity_ = 2 * size_ + count + first_.size();
      bytes_ = static_cast<char*>(std::memcpy(lua_newuserdata(lua_, capacity_), bytes_, size_));
      lua_replace(lua_, slot_);
    }
    size_ += count;
    return bytes_ + size_ - count;
  }

  lua_State* lua_;
  int slot_;
  std::array<char, 256> first_{};
  char* bytes_ = first_.data();
  size_t size_ = 0;
  size_t capacity_ = first_.size();
};

// Keeps the lowest 64 bits.
inline uint64_t integer_from_bytes(std::string_view bytes, std::endian order) {
  uint64_t value = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    const char byte = bytes[order == std::endian::big ? i : bytes.size() - 1 - i];
    value = value << 8 | static_cast<uint8_t>(byte);
  }
  return value;
}

// `size` is the number of bytes that `value` was read from.
inline int64_t extend_sign(uint64_t value, size_t size) {
  const uint64_t upper = ~uint64_t{0} << (8 * size - 1) % 64;
  return static_cast<int64_t>((value & upper) != 0 ? value | upper : value);
}

// A cast to uint64_t as on x86-64.
inline uint64_t to_unsigned(double number) {
  if (number >= 0x1p64) return 0;
  if (number >= 0x1p63) return static_cast<uint64_t>(number);
  return static_cast<uint64_t>(to_integer(number));
}

// `size` is that of a float or a double, here and in real_from_bits().
inline uint64_t real_to_bits(double number, size_t size) {
  if (size == sizeof(double)) return std::bit_cast<uint64_t>(canonical(number));
  return std::isnan(number) ? 0xffc00000 : std::bit_cast<uint32_t>(static_cast<float>(number));
}

inline double real_from_bits(uint64_t bits, size_t size) {
  if (size == sizeof(double)) return canonical(std::bit_cast<double>(bits));
  return canonical(std::bit_cast<float>(static_cast<uint32_t>(bits)));
}

inline bool is_decimal_digit(char byte) {
  return byte >= '0' && byte <= '9';
}

}  // namespace kvorum::script
