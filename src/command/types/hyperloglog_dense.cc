#include "command/types/hyperloglog_dense.h"

#ifdef __x86_64__
#include <immintrin.h>
#endif

#include <bit>
#include <cstring>

#include "base/bytes.h"

namespace kvorum::command {
namespace {

// Eight registers take six bytes. They are read and written together, each in a byte of its own:
// first 24 bits move to each half of the word, then 12 to each quarter, then 6.
constexpr size_t kGroupRegisters = 8;
constexpr size_t kGroupBytes = 6;

using TwoGroups [[gnu::vector_size(16)]] = uint64_t;
using SixteenRegisters [[gnu::vector_size(16)]] = uint8_t;

TwoGroups spread_groups(TwoGroups bits) {
  bits = (bits & 0x0000000000ffffff) | (bits & 0x0000ffffff000000) << 8;
  bits = (bits & 0x00000fff00000fff) | (bits & 0x00fff00000fff000) << 4;
  return (bits & 0x003f003f003f003f) | (bits & 0x0fc00fc00fc00fc0) << 2;
}

TwoGroups pack_groups(TwoGroups bits) {
  bits = (bits & 0x003f003f003f003f) | (bits & 0x3f003f003f003f00) >> 2;
  bits = (bits & 0x00000fff00000fff) | (bits & 0x0fff00000fff0000) >> 4;
  return (bits & 0x0000000000ffffff) | (bits & 0x00ffffff00000000) >> 8;
}

// Also reads the two bytes before the group.
uint64_t packed_group(const char* group) {
  return get_u64_le(group - 2) >> 16;
}

void merge_portably(const char* packed, Registers& registers) {
  for (size_t i = 0; i < registers.size(); i += 2 * kGroupRegisters, packed += 2 * kGroupBytes) {
    const TwoGroups groups{packed_group(packed), packed_group(packed + kGroupBytes)};
    const auto theirs = std::bit_cast<SixteenRegisters>(spread_groups(groups));
    SixteenRegisters ours;
    std::memcpy(&ours, &registers[i], sizeof(ours));
    ours = ours > theirs ? ours : theirs;
    std::memcpy(&registers[i], &ours, sizeof(ours));
  }
}

void pack_portably(const Registers& registers, char* packed) {
  for (size_t i = 0; i < registers.size(); i += 2 * kGroupRegisters, packed += 2 * kGroupBytes) {
    TwoGroups spread;
    std::memcpy(&spread, &registers[i], sizeof(spread));
    const TwoGroups groups = pack_groups(spread);
    const std::array<uint64_t, 2> both{groups[0], groups[1]};
    std::memcpy(packed, &both[0], kGroupBytes);
    std::memcpy(packed + kGroupBytes, &both[1], kGroupBytes);
  }
}

// Neighbours often have the same rank, so they use separate counters.
RankCounts count_portably(const Registers& registers) {
  std::array<RankCounts, 8> parts{};
  for (size_t i = 0; i < registers.size(); i += parts.size()) {
#pragma GCC unroll 8
    for (size_t part = 0; part < parts.size(); ++part) ++parts[part][registers[i + part]];
  }
  RankCounts counts{};
  for (const RankCounts& part : parts) {
    for (size_t rank = 0; rank < counts.size(); ++rank) counts[rank] += part[rank];
  }
  return counts;
}

constexpr DenseCode kPortableCode{merge_portably, pack_portably, count_portably};

#ifdef __x86_64__

// A vector has 32 registers. In each of its halves, three packed bytes become a word of four.
constexpr size_t kVectorRegisters = 32;
constexpr size_t kHalfBytes = 12;

[[gnu::target("avx2")]] __m256i load_registers(const Registers& registers, size_t first) {
  return _mm256_loadu_si256(reinterpret_cast<const __m256i*>(&registers[first]));
}

[[gnu::target("avx2")]] __m256i masked(__m256i words, int mask) {
  return _mm256_and_si256(words, _mm256_set1_epi32(mask));
}

// Each half is read together with the four bytes before it.
[[gnu::target("avx2")]] void merge_with_avx2(const char* packed, Registers& registers) {
  const __m256i into_words = _mm256_broadcastsi128_si256(
      _mm_setr_epi8(4, 5, 6, -1, 7, 8, 9, -1, 10, 11, 12, -1, 13, 14, 15, -1));
  for (size_t i = 0; i < registers.size(); i += kVectorRegisters, packed += 2 * kHalfBytes) {
    __m256i bits = _mm256_loadu2_m128i(reinterpret_cast<const __m128i*>(packed + kHalfBytes - 4),
                                       reinterpret_cast<const __m128i*>(packed - 4));
    bits = _mm256_shuffle_epi8(bits, into_words);
    bits =
        _mm256_or_si256(masked(bits, 0x00000fff), masked(_mm256_slli_epi32(bits, 4), 0x0fff0000));
    bits =
        _mm256_or_si256(masked(bits, 0x003f003f), masked(_mm256_slli_epi32(bits, 2), 0x3f003f00));
    _mm256_storeu_si256(reinterpret_cast<__m256i*>(&registers[i]),
                        _mm256_max_epu8(bits, load_registers(registers, i)));
  }
}

// Multiplying neighbours by powers of two and adding them joins their bits.
[[gnu::target("avx2")]] void pack_with_avx2(const Registers& registers, char* packed) {
  const __m256i from_words = _mm256_broadcastsi128_si256(
      _mm_setr_epi8(0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, -1, -1, -1, -1));
  const __m256i together = _mm256_setr_epi32(0, 1, 2, 4, 5, 6, 3, 7);
  for (size_t i = 0; i < registers.size(); i += kVectorRegisters, packed += 2 * kHalfBytes) {
    __m256i bits = _mm256_maddubs_epi16(load_registers(registers, i), _mm256_set1_epi16(0x4001));
    bits = _mm256_madd_epi16(bits, _mm256_set1_epi32(0x10000001));
    bits = _mm256_permutevar8x32_epi32(_mm256_shuffle_epi8(bits, from_words), together);
    _mm_storeu_si128(reinterpret_cast<__m128i*>(packed), _mm256_castsi256_si128(bits));
    _mm_storel_epi64(reinterpret_cast<__m128i*>(packed + 16), _mm256_extracti128_si256(bits, 1));
  }
}

// Counts in bytes, so in portions that cannot overflow them.
[[gnu::target("avx2")]] size_t registers_with(const Registers& registers, uint8_t rank) {
  constexpr size_t kPortionRegisters = 128 * kVectorRegisters;
  const __m256i wanted = _mm256_set1_epi8(static_cast<char>(rank));
  __m256i sums = _mm256_setzero_si256();
  for (size_t first = 0; first < registers.size(); first += kPortionRegisters) {
    __m256i counts = _mm256_setzero_si256();
#pragma GCC unroll 8
    for (size_t i = 0; i < kPortionRegisters; i += kVectorRegisters) {
      counts =
          _mm256_sub_epi8(counts, _mm256_cmpeq_epi8(load_registers(registers, first + i), wanted));
    }
    sums = _mm256_add_epi64(sums, _mm256_sad_epu8(counts, _mm256_setzero_si256()));
  }
  return static_cast<size_t>(sums[0] + sums[1] + sums[2] + sums[3]);
}

// Each rank is half as frequent as the one before. So the low ones are counted one after the other,
// and the few registers that are left one by one.
[[gnu::target("avx2")]] RankCounts count_with_avx2(const Registers& registers) {
  constexpr size_t kFewRegisters = 256;
  RankCounts counts{};
  uint8_t rank = 0;
  for (size_t left = registers.size(); left > kFewRegisters && rank < counts.size(); ++rank) {
    counts[rank] = static_cast<uint16_t>(registers_with(registers, rank));
    left -= counts[rank];
  }
  const __m256i counted = _mm256_set1_epi8(static_cast<char>(rank - 1));
  for (size_t i = 0; i < registers.size(); i += kVectorRegisters) {
    auto higher = static_cast<uint32_t>(
        _mm256_movemask_epi8(_mm256_cmpgt_epi8(load_registers(registers, i), counted)));
    for (; higher != 0; higher &= higher - 1) {
      ++counts[registers[i + static_cast<size_t>(std::countr_zero(higher))]];
    }
  }
  return counts;
}

constexpr DenseCode kAvx2Code{merge_with_avx2, pack_with_avx2, count_with_avx2};

#endif

}  // namespace

const DenseCode& portable_dense_code() {
  return kPortableCode;
}

const DenseCode& fastest_dense_code() {
#ifdef __x86_64__
  if (__builtin_cpu_supports("avx2")) return kAvx2Code;
#endif
  return kPortableCode;
}

}  // namespace kvorum::command
