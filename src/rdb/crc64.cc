#include "rdb/crc64.h"

#ifdef __x86_64__
#include <immintrin.h>
#endif

#include <array>

#include "base/bytes.h"

namespace kvorum::rdb {
namespace {

constexpr uint64_t kPolynomial = 0x95ac9329ac4bc9b5;  // reflected

using Table = std::array<uint64_t, 256>;

// tables[n][b]: the checksum of the byte b followed by n zero bytes. With them, eight bytes are
// computed at once.
constexpr std::array<Table, 8> make_tables() {
  std::array<Table, 8> tables{};
  for (uint64_t byte = 0; byte < 256; ++byte) {
    uint64_t crc = byte;
    for (int bit = 0; bit < 8; ++bit) crc = crc >> 1 ^ ((crc & 1) != 0 ? kPolynomial : 0);
    tables[0][byte] = crc;
  }
  for (size_t n = 1; n < tables.size(); ++n) {
    for (size_t byte = 0; byte < 256; ++byte) {
      const uint64_t crc = tables[n - 1][byte];
      tables[n][byte] = crc >> 8 ^ tables[0][crc & 0xff];
    }
  }
  return tables;
}
constexpr std::array<Table, 8> kCrcTables = make_tables();

uint64_t crc64_by_tables(std::string_view bytes, uint64_t crc) {
  while (bytes.size() >= 8) {
    const uint64_t word = crc ^ get_u64_le(bytes.data());
    crc = 0;
#pragma GCC unroll 8
    for (size_t i = 0; i < 8; ++i) crc ^= kCrcTables[7 - i][word >> (8 * i) & 0xff];
    bytes.remove_prefix(8);
  }
  for (const char byte : bytes) {
    crc = crc >> 8 ^ kCrcTables[0][(crc ^ static_cast<uint8_t>(byte)) & 0xff];
  }
  return crc;
}

#ifdef __x86_64__
constexpr size_t kFoldedBytes = sizeof(__m128i);

// Modulo the polynomial, and reflected like it.
constexpr int64_t power_of_x(int exponent) {
  uint64_t power = uint64_t{1} << 63;
  for (int i = 0; i < exponent; ++i) power = power >> 1 ^ ((power & 1) != 0 ? kPolynomial : 0);
  return static_cast<int64_t>(power);
}

// Folds each block onto the next one, which keeps the checksum (Gopal et al., "Fast CRC Computation
// for Generic Polynomials Using PCLMULQDQ Instruction", 2009). A reflected product has one more x.
[[gnu::target("pclmul")]] uint64_t crc64_by_folding(std::string_view bytes, uint64_t crc) {
  constexpr __m128i kDistances{power_of_x(128 + 64 - 1), power_of_x(128 - 1)};
  const auto take = [&bytes] {
    const __m128i block = _mm_loadu_si128(reinterpret_cast<const __m128i*>(bytes.data()));
    bytes.remove_prefix(kFoldedBytes);
    return block;
  };
  __m128i folded = take() ^ __m128i { static_cast<int64_t>(crc), 0 };
  while (bytes.size() >= kFoldedBytes) {
    folded = _mm_clmulepi64_si128(folded, kDistances, 0x00) ^
             _mm_clmulepi64_si128(folded, kDistances, 0x11) ^ take();
  }
  const std::string_view last(reinterpret_cast<const char*>(&folded), kFoldedBytes);
  return crc64_by_tables(bytes, crc64_by_tables(last, 0));
}
#endif

}  // namespace

uint64_t crc64(std::string_view bytes, uint64_t crc) {
#ifdef __x86_64__
  if (bytes.size() >= 4 * kFoldedBytes && __builtin_cpu_supports("pclmul")) {
    return crc64_by_folding(bytes, crc);
  }
#endif
  return crc64_by_tables(bytes, crc);
}

void write_checksum(uint64_t crc, std::string& out) {
  ByteWriter(out).u64_le(crc);
}

}  // namespace kvorum::rdb
