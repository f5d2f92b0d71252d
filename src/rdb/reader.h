// Reader: reads the primitives of the RDB format. After an error, ok() is false and every further
// read returns zero or an empty string.
//
//   length = 0b00:2 n:6  |  0b01:2 n:14be  |  0x80 n:u32be  |  0x81 n:u64be
//   string = length bytes
//          | 0xc0 n:i8  |  0xc1 n:i16le  |  0xc2 n:i32le         the number in decimal digits
//          | 0xc3 compressed:length original:length bytes       LZF
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "rdb/value.h"

namespace kvorum::rdb {

// What the first byte of a length or a string can be.
inline constexpr uint8_t kLength14 = 0x40;
inline constexpr uint8_t kLength32 = 0x80;
inline constexpr uint8_t kLength64 = 0x81;
inline constexpr uint8_t kNumberString = 0xc0;
inline constexpr uint8_t kCompressedString = 0xc3;

// The size of the number that follows the first byte of a string; 0 if it is not a number.
constexpr int number_string_bytes(uint8_t first) {
  return first >= kNumberString && first < kCompressedString ? 1 << (first - kNumberString) : 0;
}

// `take(n)` returns the next n bytes. nullopt if no length begins with `first`.
template <class Take>
std::optional<uint64_t> read_length(uint8_t first, const Take& take) {
  if (first < kLength14) return first;
  if (first > kLength64) return std::nullopt;
  uint64_t length = first < kLength32 ? uint64_t{first} - kLength14 : 0;
  const size_t size = first < kLength32 ? 1 : first == kLength32 ? 4 : 8;
  for (const char byte : take(size)) length = length << 8 | static_cast<uint8_t>(byte);
  return length;
}

class Reader {
 public:
  // Fails when the strings and elements that were read take more than `memory_bytes_max`.
  // `parts` may be null.
  Reader(std::string_view in, size_t memory_bytes_max, const Parts* parts = nullptr)
      : in_(in), memory_left_(memory_bytes_max), parts_(parts), left_before_part_(memory_left_) {}

  bool ok() const { return in_.ok(); }
  // True if everything was read without an error.
  bool done() const { return in_.done(); }
  void fail();
  // Fails unless `valid`.
  void expect(bool valid) {
    if (!valid) fail();
  }
  // Announces memory for something that was or will be read. Returns ok().
  bool claim(size_t bytes);

  // Ask this between two elements. If it is true, pass on those that were read so far.
  bool is_part_full() const {
    return parts_ != nullptr && left_before_part_ - memory_left_ >= parts_->bytes_max;
  }
  void pass_on(const Value& part);

  uint8_t u8() { return in_.u8(); }
  uint64_t u64_le() { return in_.u64_le(); }
  uint64_t u64_be() { return in_.u64_be(); }
  std::string_view raw(uint64_t size) { return in_.raw(size); }
  uint64_t length();
  // The number of elements that follow, each of at least one byte.
  uint64_t count();
  std::string string();

 private:
  uint64_t length_after(uint8_t first);
  std::string compressed_string();

  ByteReader in_;
  size_t memory_left_;
  const Parts* parts_;
  size_t left_before_part_;
};

// About what an element takes besides its bytes. Not `sizeof`, because all nodes must accept the
// same payloads.
inline constexpr size_t kElementBytes = 32;

// Whether no name occurs twice.
bool are_distinct(const std::vector<std::string_view>& names);

void write_length(uint64_t length, std::string& out);
// The one form that has the same size for all lengths.
void write_wide_length(uint64_t length, std::string& out);
void write_string(std::string_view bytes, std::string& out);

}  // namespace kvorum::rdb
