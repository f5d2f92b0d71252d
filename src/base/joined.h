// Joined: the concatenation of a few strings, which needs no heap memory unless it is long. For
// keys and values that are built for one call.
#pragma once

#include <array>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/short_bytes.h"

namespace kvorum {

// Up to 16 bytes of integers as a part of a Joined, in the formats of ByteWriter.
class NumberBytes {
 public:
  static constexpr size_t kBytesMax = 16;

  static NumberBytes u8(char value) { return {static_cast<uint8_t>(value), 1}; }
  static NumberBytes u32_be(uint32_t value) { return {__builtin_bswap32(value), sizeof(value)}; }
  static NumberBytes u48_be(uint64_t value) { return {__builtin_bswap64(value << 16), 6}; }
  static NumberBytes u64_be(uint64_t value) { return {__builtin_bswap64(value), sizeof(value)}; }
  static NumberBytes varint(uint64_t value) {
    NumberBytes number(0, 0);
    number.append_varint(value);
    return number;
  }
  static NumberBytes varints(uint64_t first, uint32_t second) {
    NumberBytes numbers = varint(first);
    numbers.append_varint(second);
    return numbers;
  }

  size_t size() const { return size_; }
  // NOLINTNEXTLINE(google-explicit-constructor)
  operator std::string_view() const { return {bytes_.data(), size_}; }
  // Overwrites kBytesMax bytes, which takes no branch. Returns the end of the number.
  char* copy_padded(char* out) const {
    std::memcpy(out, bytes_.data(), kBytesMax);
    return out + size_;
  }

 private:
  NumberBytes(uint64_t little_endian, size_t size) : size_(size) {
    put_u64_le(bytes_.data(), little_endian);
  }
  void append_varint(uint64_t value) {
    for (; value >= 0x80; value >>= 7) bytes_[size_++] = static_cast<char>(value | 0x80);
    bytes_[size_++] = static_cast<char>(value);
  }

  std::array<char, kBytesMax> bytes_ = {};
  size_t size_;
};

class Joined {
 public:
  template <class... Parts>
  [[gnu::always_inline]] explicit Joined(const Parts&... parts)
      : size_((std::string_view(parts).size() + ...)) {
    char* out = size_ <= kInlineBytesMax ? short_.data() : make_long();
    data_ = out;
    ((out = copy_part(parts, out)), ...);
  }
  Joined(const Joined&) = delete;
  Joined& operator=(const Joined&) = delete;

  std::string_view view() const { return {data_, size_}; }
  operator std::string_view() const { return view(); }  // NOLINT(google-explicit-constructor)

 private:
  static constexpr size_t kInlineBytesMax = 208;

  static char* copy_part(const NumberBytes& part, char* out) { return part.copy_padded(out); }
  [[gnu::always_inline]] static char* copy_part(std::string_view part, char* out) {
    return copy_bytes(part, out);
  }
  [[gnu::noinline]] char* make_long() {
    long_.resize(size_ + NumberBytes::kBytesMax);
    return long_.data();
  }

  size_t size_;
  const char* data_;
  std::array<char, kInlineBytesMax + NumberBytes::kBytesMax> short_;
  std::vector<char> long_;
};

}  // namespace kvorum
