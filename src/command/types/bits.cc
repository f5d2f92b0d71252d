#include "command/types/bits.h"

#ifdef __x86_64__
#include <immintrin.h>
#endif

#include <cstring>

#include "base/bytes.h"
#include "command/parse.h"

namespace kvorum::command {

namespace {

constexpr uint64_t kWordBits = 64;

uint64_t word_at(std::string_view bytes, uint64_t offset) {
  return get_u64_le(bytes.data() + offset / 8);
}

bool bit_at(std::string_view bytes, uint64_t offset) {
  return bit_in(bytes[offset / 8], offset);
}

[[gnu::always_inline]] inline uint64_t add_up_words(const char* words, uint64_t count) {
  uint64_t ones = 0;
#pragma GCC unroll 4
  for (uint64_t i = 0; i < count; ++i) {
    ones += static_cast<uint64_t>(__builtin_popcountll(get_u64_le(words + i * 8)));
  }
  return ones;
}

// The instruction is several times faster, but not part of every x86-64.
#ifdef __x86_64__
[[gnu::target("popcnt")]] uint64_t add_up_words_with_popcnt(const char* words, uint64_t count) {
  return add_up_words(words, count);
}

// Looks up the ones of each half of a byte.
[[gnu::target("avx2,popcnt")]] uint64_t add_up_words_with_avx2(const char* words, uint64_t count) {
  constexpr uint64_t kBlockWords = 32;  // so few that no sum outgrows its byte
  const __m256i ones_of =
      _mm256_broadcastsi128_si256(_mm_setr_epi8(0, 1, 1, 2, 1, 2, 2, 3, 1, 2, 2, 3, 2, 3, 3, 4));
  const __m256i half = _mm256_set1_epi8(0x0f);
  __m256i sums{};
  for (; count >= kBlockWords; count -= kBlockWords) {
    __m256i block{};
#pragma GCC unroll 8
    for (uint64_t i = 0; i < kBlockWords / 4; ++i, words += sizeof(__m256i)) {
      const __m256i bytes = _mm256_loadu_si256(reinterpret_cast<const __m256i*>(words));
      block += _mm256_shuffle_epi8(ones_of, bytes & half) +
               _mm256_shuffle_epi8(ones_of, _mm256_srli_epi16(bytes, 4) & half);
    }
    sums += _mm256_sad_epu8(block, __m256i{});
  }
  return static_cast<uint64_t>(sums[0] + sums[1] + sums[2] + sums[3]) + add_up_words(words, count);
}
#endif

uint64_t ones_in_words(const char* words, uint64_t count) {
#ifdef __x86_64__
  if (__builtin_cpu_supports("avx2")) return add_up_words_with_avx2(words, count);
  if (__builtin_cpu_supports("popcnt")) return add_up_words_with_popcnt(words, count);
#endif
  return add_up_words(words, count);
}

}  // namespace

std::optional<uint64_t> parse_bit_offset(std::string_view text) {
  const std::optional<int64_t> offset = parse_integer(text);
  if (!offset || *offset < 0 || static_cast<uint64_t>(*offset) >= kBitsEnd) return std::nullopt;
  return static_cast<uint64_t>(*offset);
}

bool bit_in(char byte, uint64_t offset) {
  return (static_cast<uint8_t>(byte) >> (7 - offset % 8) & 1) != 0;
}

void set_bit(char& byte, uint64_t offset, bool on) {
  const auto mask = static_cast<uint8_t>(0x80 >> offset % 8);
  const auto old = static_cast<uint8_t>(byte);
  byte = static_cast<char>(on ? old | mask : old & ~mask);
}

uint64_t count_ones(std::string_view bytes, BitRange range) {
  uint64_t count = 0;
  uint64_t at = range.begin;
  while (at < range.end) {
    if (at % 8 == 0 && range.end - at >= kWordBits) {
      const uint64_t words = (range.end - at) / kWordBits;
      count += ones_in_words(bytes.data() + at / 8, words);
      at += words * kWordBits;
    } else {
      count += uint64_t{bit_at(bytes, at++)};
    }
  }
  return count;
}

std::optional<uint64_t> find_bit(std::string_view bytes, BitRange range, bool on) {
  constexpr uint64_t kBlockBits = uint64_t{8} * 512;
  const uint64_t word_without = on ? 0 : ~uint64_t{0};
  uint64_t at = range.begin;
  while (at < range.end) {
    if (at % 8 == 0) {
      // The C library compares with the widest instructions that the processor has.
      while (range.end - at > kBlockBits && word_at(bytes, at) == word_without &&
             std::memcmp(&bytes[at / 8], &bytes[at / 8 + 1], kBlockBits / 8 - 1) == 0) {
        at += kBlockBits;
      }
      while (range.end - at > kWordBits && word_at(bytes, at) == word_without) at += kWordBits;
    }
    if (bit_at(bytes, at) == on) return at;
    ++at;
  }
  return std::nullopt;
}

}  // namespace kvorum::command
