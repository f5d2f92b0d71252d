#include "command/types/hyperloglog_value.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>
#include <numbers>

#include "base/bytes.h"

namespace kvorum::command {

// The format:
//
//   value  = "HYLL" encoding:u8 0 0 0 count:u64le registers
//                                       `count` is not valid if its highest bit is set
//   dense  = 6 bits for each register, lowest bits first                       encoding 0
//   sparse = run*                       with as many registers as there are    encoding 1
//   run    = 00nnnnnn                   n + 1 registers that are 0
//          | 01nnnnnn nnnnnnnn          the same, for long runs
//          | 1rrrrrnn                   n + 1 registers that are r + 1

namespace {

constexpr std::string_view kMagic = "HYLL";
constexpr size_t kEncodingAt = 4;
constexpr char kDenseEncoding = 0;
constexpr char kSparseEncoding = 1;
constexpr size_t kCountAt = 8;
constexpr size_t kHeaderBytes = kHyperLogLogHeaderBytes;
constexpr uint64_t kCountInvalid = uint64_t{1} << 63;

constexpr size_t kRegisters = std::tuple_size_v<Registers>;
constexpr unsigned kRegisterBits = 6;
constexpr size_t kDenseBytes = kHeaderBytes + kRegisters * kRegisterBits / 8;

// A longer value becomes dense. The default of Redis' option hll-sparse-max-bytes.
constexpr size_t kSparseBytesMax = 3000;
constexpr size_t kShortRunMax = 64;
constexpr size_t kRankedRunMax = 4;
constexpr uint8_t kSparseRankMax = 32;

// MurmurHash64A, with the seed that Redis uses.
uint64_t murmur_hash(std::string_view bytes) {
  constexpr uint64_t kSeed = 0xadc83b19;
  constexpr uint64_t kFactor = 0xc6a4a7935bd1e995;
  constexpr int kShift = 47;
  uint64_t hash = kSeed ^ (bytes.size() * kFactor);
  for (; bytes.size() >= sizeof(uint64_t); bytes.remove_prefix(sizeof(uint64_t))) {
    uint64_t word = get_u64_le(bytes.data()) * kFactor;
    word ^= word >> kShift;
    hash = (hash ^ (word * kFactor)) * kFactor;
  }
  if (!bytes.empty()) {
    uint64_t word = 0;
    std::memcpy(&word, bytes.data(), bytes.size());
    hash = (hash ^ word) * kFactor;
  }
  hash = (hash ^ (hash >> kShift)) * kFactor;
  return hash ^ (hash >> kShift);
}

// Eight registers of a dense value take six bytes. They are read and written together, each in a
// byte of its own: first 24 bits move to each half of the word, then 12 to each quarter, then 6.
constexpr size_t kGroupRegisters = 8;
constexpr size_t kGroupBytes = 6;

uint64_t get_group(const char* group) {
  uint16_t last = 0;
  std::memcpy(&last, group + sizeof(uint32_t), sizeof(last));
  uint64_t bits = get_u32_le(group) | uint64_t{last} << 32;
  bits = (bits & 0x0000000000ffffff) | (bits & 0x0000ffffff000000) << 8;
  bits = (bits & 0x00000fff00000fff) | (bits & 0x00fff00000fff000) << 4;
  return (bits & 0x003f003f003f003f) | (bits & 0x0fc00fc00fc00fc0) << 2;
}

void put_group(char* group, uint64_t bits) {
  bits = (bits & 0x003f003f003f003f) | (bits & 0x3f003f003f003f00) >> 2;
  bits = (bits & 0x00000fff00000fff) | (bits & 0x0fff00000fff0000) >> 4;
  bits = (bits & 0x0000000000ffffff) | (bits & 0x00ffffff00000000) >> 8;
  std::memcpy(group, &bits, kGroupBytes);
}

// The larger one of each pair of bytes. All are below 128.
uint64_t max_of_bytes(uint64_t a, uint64_t b) {
  constexpr uint64_t kHighBits = 0x8080808080808080;
  const uint64_t a_is_larger = (((a | kHighBits) - b) & kHighBits) >> 7;
  const uint64_t mask = a_is_larger * 0xff;
  return (a & mask) | (b & ~mask);
}

void merge_dense(std::string_view value, Registers& registers) {
  const char* group = value.data() + kHeaderBytes;
  for (size_t i = 0; i < kRegisters; i += kGroupRegisters, group += kGroupBytes) {
    uint64_t eight = 0;
    std::memcpy(&eight, &registers[i], kGroupRegisters);
    eight = max_of_bytes(eight, get_group(group));
    std::memcpy(&registers[i], &eight, kGroupRegisters);
  }
}

struct Run {
  size_t length = 0;  // 0: there is none
  uint8_t rank = 0;   // of its registers
  size_t bytes = 0;
};

Run run_at(std::string_view value, size_t offset) {
  if (offset >= value.size()) return {};
  const auto first = static_cast<uint8_t>(value[offset]);
  if ((first & 0x80) != 0) {
    return {(first & 3U) + 1U, static_cast<uint8_t>((first >> 2 & 31) + 1), 1};
  }
  if ((first & 0x40) == 0) return {first + 1U, 0, 1};
  if (offset + 1 == value.size()) return {};
  return {((first & 0x3fU) << 8 | static_cast<uint8_t>(value[offset + 1])) + 1U, 0, 2};
}

void append_run(std::string& runs, size_t length, uint8_t rank) {
  if (length == 0) return;
  const size_t n = length - 1;
  if (rank > 0) {
    runs.push_back(static_cast<char>(0x80 | (rank - 1U) << 2 | n));
  } else if (length <= kShortRunMax) {
    runs.push_back(static_cast<char>(n));
  } else {
    runs.push_back(static_cast<char>(0x40 | n >> 8));
    runs.push_back(static_cast<char>(n));
  }
}

[[nodiscard]] bool merge_sparse(std::string_view value, Registers& registers) {
  size_t position = 0;
  for (size_t offset = kHeaderBytes; offset < value.size();) {
    const Run run = run_at(value, offset);
    if (run.length == 0 || run.length > kRegisters - position) return false;
    for (size_t i = 0; run.rank > 0 && i < run.length; ++i) {
      registers[position + i] = std::max(registers[position + i], run.rank);
    }
    position += run.length;
    offset += run.bytes;
  }
  return position == kRegisters;
}

// The functions sigma and tau of Ertl, "New cardinality estimation algorithms for HyperLogLog
// sketches" (arXiv:1702.01284). Both add terms until these no longer change the sum.
double sigma(double x) {
  if (x == 1) return std::numeric_limits<double>::infinity();
  double sum = x;
  double before = 0;
  for (double weight = 1; sum != before; weight *= 2) {
    x *= x;
    before = sum;
    sum += x * weight;
  }
  return sum;
}

double tau(double x) {
  if (x == 0 || x == 1) return 0;
  double sum = 1 - x;
  double before = 0;
  for (double weight = 0.5; sum != before; weight /= 2) {
    x = std::sqrt(x);
    before = sum;
    sum -= (1 - x) * (1 - x) * weight;
  }
  return sum / 3;
}

}  // namespace

RankedElement rank_element(std::string_view element) {
  constexpr unsigned kPositionBits = std::countr_zero(kRegisters);
  const uint64_t hash = murmur_hash(element);
  const uint64_t rest = hash >> kPositionBits | uint64_t{1} << (64 - kPositionBits);
  return {hash % kRegisters, static_cast<uint8_t>(std::countr_zero(rest) + 1)};
}

// Neighbours often have the same rank, so they use separate counters.
RankCounts count_ranks(const Registers& registers) {
  std::array<RankCounts, 4> parts{};
  for (size_t i = 0; i < kRegisters; i += parts.size()) {
    for (size_t part = 0; part < parts.size(); ++part) ++parts[part][registers[i + part]];
  }
  RankCounts counts{};
  for (const RankCounts& part : parts) {
    for (size_t rank = 0; rank < counts.size(); ++rank) counts[rank] += part[rank];
  }
  return counts;
}

std::optional<RankCounts> count_ranks(std::string_view value) {
  if (is_dense(value)) {
    Registers registers{};
    merge_dense(value, registers);
    return count_ranks(registers);
  }
  RankCounts counts{};
  size_t position = 0;
  for (size_t offset = kHeaderBytes; offset < value.size();) {
    const Run run = run_at(value, offset);
    if (run.length == 0 || run.length > kRegisters - position) return std::nullopt;
    counts[run.rank] += static_cast<uint16_t>(run.length);
    position += run.length;
    offset += run.bytes;
  }
  return position == kRegisters ? std::optional(counts) : std::nullopt;
}

DensePlace dense_place(size_t position) {
  const size_t bit = position * kRegisterBits;
  return {kHeaderBytes + bit / 8, static_cast<unsigned>(bit % 8)};
}

// Algorithm 6 of the paper by Ertl.
int64_t estimate_count(const RankCounts& with_rank) {
  constexpr size_t kHashRankMax = 51;
  const auto count = static_cast<double>(kRegisters);
  double sum = count * tau((count - with_rank[kHashRankMax]) / count);
  for (size_t rank = kHashRankMax - 1; rank > 0; --rank) sum = (sum + with_rank[rank]) / 2;
  sum += count * sigma(with_rank[0] / count);
  constexpr double kAlpha = 0.5 / std::numbers::ln2;
  return std::llround(kAlpha * count * count / sum);
}

bool has_hyperloglog_header(std::string_view start, uint64_t size) {
  if (start.size() < kHeaderBytes || !start.starts_with(kMagic)) return false;
  return start[kEncodingAt] == kSparseEncoding || (is_dense(start) && size == kDenseBytes);
}

bool is_dense(std::string_view value) {
  return value[kEncodingAt] == kDenseEncoding;
}

std::optional<int64_t> stored_count(std::string_view value) {
  const uint64_t count = get_u64_le(value.data() + kCountAt);
  if ((count & kCountInvalid) != 0) return std::nullopt;
  return static_cast<int64_t>(count);
}

bool merge_registers(std::string_view value, Registers& registers) {
  if (!is_dense(value)) return merge_sparse(value, registers);
  merge_dense(value, registers);
  return true;
}

const HyperLogLog::RunPlace HyperLogLog::kFirstRun{kHeaderBytes, 0};

HyperLogLog::HyperLogLog() : value_(kMagic) {
  value_.resize(kHeaderBytes);
  value_[kEncodingAt] = kSparseEncoding;
  append_run(value_, kRegisters, 0);
}

const std::string& HyperLogLog::changed_value() {
  char* const count = value_.data() + kCountAt;
  put_u64_le(count, get_u64_le(count) | kCountInvalid);
  return value_;
}

bool HyperLogLog::make_dense() {
  if (is_dense(value_)) return true;
  Registers registers{};
  if (!merge_sparse(value_, registers)) return false;
  store_dense(registers);
  return true;
}

void HyperLogLog::store_dense(const Registers& registers) {
  value_.resize(kDenseBytes);
  value_[kEncodingAt] = kDenseEncoding;
  char* group = value_.data() + kHeaderBytes;
  for (size_t i = 0; i < kRegisters; i += kGroupRegisters, group += kGroupBytes) {
    uint64_t eight = 0;
    std::memcpy(&eight, &registers[i], kGroupRegisters);
    put_group(group, eight);
  }
}

bool HyperLogLog::raise_all(const Registers& registers) {
  for (size_t i = 0; i < kRegisters && !is_dense(value_); ++i) {
    if (registers[i] > 0 && raise({i, registers[i]}) == Raised::kDamaged) return false;
  }
  if (is_dense(value_)) {
    Registers highest = registers;
    merge_dense(value_, highest);
    store_dense(highest);
  }
  return true;
}

HyperLogLog::Raised HyperLogLog::raise(RankedElement element) {
  if (element.rank > kSparseRankMax && !make_dense()) return Raised::kDamaged;
  return is_dense(value_) ? raise_dense(element) : raise_sparse(element);
}

HyperLogLog::Raised HyperLogLog::raise_dense(RankedElement element) {
  const size_t number = element.position / kGroupRegisters;
  char* const group = value_.data() + kHeaderBytes + number * kGroupBytes;
  const size_t shift = element.position % kGroupRegisters * 8;
  const uint64_t old = get_group(group);
  const uint64_t raised = max_of_bytes(old, uint64_t{element.rank} << shift);
  if (raised == old) return Raised::kNo;
  put_group(group, raised);
  return Raised::kYes;
}

// Splits and joins runs in the same way as Redis, so that the bytes are the same.
HyperLogLog::Raised HyperLogLog::raise_sparse(RankedElement element) {
  if (element.position < searched_) search_from_ = kFirstRun;
  searched_ = element.position;
  RunPlace previous = search_from_;
  RunPlace place = search_from_;
  Run run = run_at(value_, place.offset);
  while (run.length > 0 && element.position >= place.position + run.length) {
    search_from_ = previous;
    previous = place;
    place = {place.offset + run.bytes, place.position + run.length};
    run = run_at(value_, place.offset);
  }
  if (run.length == 0) return Raised::kDamaged;
  if (run.rank >= element.rank) return Raised::kNo;
  std::string runs;
  const size_t before = element.position - place.position;
  append_run(runs, before, run.rank);
  append_run(runs, 1, element.rank);
  append_run(runs, run.length - before - 1, run.rank);
  const bool grows = runs.size() > run.bytes;
  if (grows && value_.size() + runs.size() - run.bytes > kSparseBytesMax) {
    return make_dense() ? raise_dense(element) : Raised::kDamaged;
  }
  value_.replace(place.offset, run.bytes, runs);
  // The previous run may change too.
  if (previous.offset == search_from_.offset) search_from_ = kFirstRun;
  join_runs(previous.offset);
  return Raised::kYes;
}

// Joins runs of the same rank, among the few after `offset` that a change can affect.
void HyperLogLog::join_runs(size_t offset) {
  constexpr int kRuns = 5;
  for (int i = 0; i < kRuns; ++i) {
    const Run run = run_at(value_, offset);
    const Run next = run_at(value_, offset + run.bytes);
    const size_t length = run.length + next.length;
    if (run.rank > 0 && run.rank == next.rank && length <= kRankedRunMax) {
      std::string joined;
      append_run(joined, length, run.rank);
      value_.replace(offset, run.bytes + next.bytes, joined);
    } else {
      offset += run.bytes;
    }
  }
}

}  // namespace kvorum::command
