// The bits of a string as the bitmap commands number them: bit 0 is the highest bit of the first
// byte.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace kvorum::command {

inline constexpr std::string_view kBadBitOffset =
    "ERR bit offset is not an integer or out of range";

// Strings in Redis have fewer bits.
inline constexpr uint64_t kBitsEnd = uint64_t{1} << 32;

// nullopt unless the offset is below kBitsEnd.
std::optional<uint64_t> parse_bit_offset(std::string_view text);

// `byte` is the one that holds the bit.
bool bit_in(char byte, uint64_t offset);
void set_bit(char& byte, uint64_t offset, bool on);

// Bits [begin, end) of a string that has at least `end` of them. begin <= end.
struct BitRange {
  uint64_t begin = 0;
  uint64_t end = 0;
  bool empty() const { return begin == end; }
  uint64_t size() const { return end - begin; }
};
uint64_t count_ones(std::string_view bytes, BitRange range);
// The first bit in the range that is `on`.
std::optional<uint64_t> find_bit(std::string_view bytes, BitRange range, bool on);

}  // namespace kvorum::command
