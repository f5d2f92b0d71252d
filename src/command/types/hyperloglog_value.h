// HyperLogLog: estimates how many different elements were added, in about 12 KiB. Its value has the
// format of Redis, so both can use the same strings, and every change leads to the same bytes.
// Changes only use integers, so all replicas store the same.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::command {

// An element belongs to one register, and has a rank, which is n with a probability of 2^-n. A
// register is the highest rank of its elements, or 0 if it has none.
struct RankedElement {
  size_t position = 0;  // of its register
  uint8_t rank = 0;
};
RankedElement rank_element(std::string_view element);

using Registers = std::array<uint8_t, 16384>;
// How many registers have each rank.
using RankCounts = std::array<uint16_t, 64>;
RankCounts count_ranks(const Registers& registers);
// The approximate number of different elements.
int64_t estimate_count(const RankCounts& with_rank);

inline constexpr size_t kHyperLogLogHeaderBytes = 16;
// Whether a string of `size` bytes that begins with `start` has a valid header.
bool has_hyperloglog_header(std::string_view start, uint64_t size);

// These read a value. Its registers may be damaged even if it has a valid header.
bool is_dense(std::string_view value);
// The estimate that Redis stored in the value, unless elements were added since.
std::optional<int64_t> stored_count(std::string_view value);
// Raises registers to those of the value. False: these are damaged.
[[nodiscard]] bool merge_registers(std::string_view value, Registers& registers);

// nullopt: the registers are damaged.
std::optional<RankCounts> count_ranks(std::string_view value);

inline constexpr unsigned kRegisterBits = 6;
// For a dense value, whose bytes are `byte_at(offset)`. Returns the register's old rank.
template <class ByteAt>
uint8_t raise_register(RankedElement element, const ByteAt& byte_at) {
  constexpr unsigned kMask = (1U << kRegisterBits) - 1;
  const size_t byte = kHyperLogLogHeaderBytes + element.position * kRegisterBits / 8;
  const unsigned shift = element.position * kRegisterBits % 8;
  char& low = byte_at(byte);
  char unused = 0;
  char& high = shift + kRegisterBits > 8 ? byte_at(byte + 1) : unused;
  unsigned bits = static_cast<uint8_t>(low) | unsigned{static_cast<uint8_t>(high)} << 8;
  const auto old = static_cast<uint8_t>(bits >> shift & kMask);
  if (element.rank <= old) return old;
  bits = (bits & ~(kMask << shift)) | unsigned{element.rank} << shift;
  low = static_cast<char>(bits);
  high = static_cast<char>(bits >> 8);
  return old;
}

// A value that is changed.
class HyperLogLog {
 public:
  // Without elements.
  HyperLogLog();
  // `value` must have a valid header.
  explicit HyperLogLog(std::string_view value) : value_(value) {}

  enum class Raised : uint8_t { kNo, kYes, kDamaged };
  // Raises a register to `rank` unless it is as high.
  Raised raise(RankedElement element);
  // Raises all registers to these, of which none is lower. False: the value's registers are
  // damaged.
  [[nodiscard]] bool raise_all(const Registers& registers);
  // False: the registers are damaged.
  [[nodiscard]] bool make_dense();
  // Any stored count is no longer valid.
  const std::string& changed_value();

 private:
  // A run of equal registers in a sparse value.
  struct RunPlace {
    size_t offset;    // in value_
    size_t position;  // of the first register
  };
  static const RunPlace kFirstRun;

  Raised raise_dense(RankedElement element);
  Raised raise_sparse(RankedElement element);
  void join_runs(size_t offset);
  void store_dense(const Registers& registers);

  std::string value_;
  // Where the search for a register at or after `searched_` begins: the first run, or one that ends
  // before `searched_`.
  RunPlace search_from_ = kFirstRun;
  size_t searched_ = 0;
};

}  // namespace kvorum::command
