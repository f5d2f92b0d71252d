#include "base/crc32c.h"

#include <array>

#include "base/bytes.h"

#if defined(__x86_64__)
#include <nmmintrin.h>
#endif

namespace kvorum {

namespace {

constexpr uint32_t kReversedPolynomial = 0x82f63b78;

constexpr std::array<uint32_t, 256> make_table() {
  std::array<uint32_t, 256> table{};
  for (uint32_t byte = 0; byte < 256; ++byte) {
    uint32_t crc = byte;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? kReversedPolynomial : 0);
    table[byte] = crc;
  }
  return table;
}

constexpr std::array<uint32_t, 256> kTable = make_table();

#if defined(__x86_64__)
// The instruction takes three cycles, but a new one can begin in each. So three lanes of the input
// are summed side by side, and then joined.
constexpr size_t kLaneBytes = 256;

// For each byte of a state: what a lane of zeros makes of it. A CRC is linear in its bits.
constexpr std::array<std::array<uint32_t, 256>, 4> make_lane_tables() {
  std::array<std::array<uint32_t, 256>, 4> tables{};
  for (size_t bit = 0; bit < 32; ++bit) {
    uint32_t state = uint32_t{1} << bit;
    for (size_t zero = 0; zero < kLaneBytes; ++zero) state = (state >> 8) ^ kTable[state & 0xff];
    for (size_t byte = 0; byte < 256; ++byte) {
      if ((byte >> bit % 8 & 1) != 0) tables[bit / 8][byte] ^= state;
    }
  }
  return tables;
}

constexpr std::array<std::array<uint32_t, 256>, 4> kLaneTables = make_lane_tables();

uint32_t after_lane(uint64_t state) {
  return kLaneTables[0][state & 0xff] ^ kLaneTables[1][state >> 8 & 0xff] ^
         kLaneTables[2][state >> 16 & 0xff] ^ kLaneTables[3][state >> 24 & 0xff];
}

__attribute__((target("sse4.2"))) uint32_t crc32c_sse42(std::string_view bytes, uint32_t crc) {
  uint64_t state = ~crc;
  for (; bytes.size() >= 3 * kLaneBytes; bytes.remove_prefix(3 * kLaneBytes)) {
    uint64_t second = 0;
    uint64_t third = 0;
    for (const char* at = bytes.data(); at < bytes.data() + kLaneBytes; at += 8) {
      state = _mm_crc32_u64(state, get_u64_le(at));
      second = _mm_crc32_u64(second, get_u64_le(at + kLaneBytes));
      third = _mm_crc32_u64(third, get_u64_le(at + 2 * kLaneBytes));
    }
    state = after_lane(after_lane(state) ^ second) ^ third;
  }
  while (bytes.size() >= 8) {
    state = _mm_crc32_u64(state, get_u64_le(bytes.data()));
    bytes.remove_prefix(8);
  }
  auto state32 = static_cast<uint32_t>(state);
  for (char byte : bytes) state32 = _mm_crc32_u8(state32, static_cast<uint8_t>(byte));
  return ~state32;
}
#endif

}  // namespace

uint32_t crc32c_portable(std::string_view bytes, uint32_t crc) {
  crc = ~crc;
  for (char byte : bytes) crc = (crc >> 8) ^ kTable[(crc ^ static_cast<uint8_t>(byte)) & 0xff];
  return ~crc;
}

uint32_t crc32c(std::string_view bytes, uint32_t crc) {
#if defined(__x86_64__)
  static const bool kHasInstruction = __builtin_cpu_supports("sse4.2") != 0;
  if (kHasInstruction) return crc32c_sse42(bytes, crc);
#endif
  return crc32c_portable(bytes, crc);
}

}  // namespace kvorum
