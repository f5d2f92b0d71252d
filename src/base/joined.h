// Joined: the concatenation of a few strings, which needs no heap memory unless it is long. For
// keys and values that are built for one call.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/short_bytes.h"

namespace kvorum {

class Joined {
 public:
  template <class... Parts>
  explicit Joined(const Parts&... parts) : size_((std::string_view(parts).size() + ...)) {
    if (is_long()) long_.resize(size_);
    char* out = is_long() ? long_.data() : short_.data();
    ((out = copy_bytes(parts, out)), ...);
  }
  Joined(const Joined&) = delete;
  Joined& operator=(const Joined&) = delete;

  std::string_view view() const { return {is_long() ? long_.data() : short_.data(), size_}; }
  operator std::string_view() const { return view(); }  // NOLINT(google-explicit-constructor)

 private:
  bool is_long() const { return size_ > short_.size(); }

  size_t size_;
  std::array<char, 208> short_;
  std::string long_;
};

// An integer as a part of a Joined, in the formats of ByteWriter.
class NumberBytes {
 public:
  static NumberBytes u8(char value) { return {static_cast<uint8_t>(value), 1}; }
  static NumberBytes u32_be(uint32_t value) { return {__builtin_bswap32(value), sizeof(value)}; }
  static NumberBytes u64_be(uint64_t value) { return {__builtin_bswap64(value), sizeof(value)}; }
  static NumberBytes varint(uint64_t value) {
    NumberBytes number(0, 0);
    for (; value >= 0x80; value >>= 7) {
      number.bytes_[number.size_++] = static_cast<char>(value | 0x80);
    }
    number.bytes_[number.size_++] = static_cast<char>(value);
    return number;
  }

  // NOLINTNEXTLINE(google-explicit-constructor)
  operator std::string_view() const { return {bytes_.data(), size_}; }

 private:
  NumberBytes(uint64_t little_endian, size_t size) : size_(size) {
    put_u64_le(bytes_.data(), little_endian);
  }

  std::array<char, 10> bytes_ = {};
  size_t size_;
};

}  // namespace kvorum
