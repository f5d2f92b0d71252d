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
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace kvorum::rdb {

class Reader {
 public:
  // Fails when the strings and elements that were read take more than `memory_bytes_max`.
  Reader(std::string_view in, size_t memory_bytes_max) : in_(in), memory_left_(memory_bytes_max) {}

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
  std::string encoded_string(uint8_t encoding);
  std::string compressed_string();

  ByteReader in_;
  size_t memory_left_;
};

// About what an element takes besides its bytes. Not `sizeof`, because all nodes must accept the
// same payloads.
inline constexpr size_t kElementBytes = 32;

// Whether no name occurs twice.
bool are_distinct(const std::vector<std::string_view>& names);

void write_length(uint64_t length, std::string& out);
void write_string(std::string_view bytes, std::string& out);

}  // namespace kvorum::rdb
