#include "command/types/hyperloglog_value.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>
#include <numbers>

#include "base/bytes.h"
#include "command/types/hyperloglog_dense.h"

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

void merge_dense(std::string_view value, Registers& registers) {
  fastest_dense_code().merge(value.data() + kHeaderBytes, registers);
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

RankCounts count_ranks(const Registers& registers) {
  return fastest_dense_code().count_ranks(registers);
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

// Algorithm 6 of the paper by Ertl.
int64_t estimate_count(const RankCounts& with_rank) {
  constexpr size_t kHashRankMax = 51;
  const auto count = static_cast<double>(kRegisters);
  double sum = count * tau((count - with_rank[kHashRankMax]) / count);
  size_t rank = kHashRankMax - 1;
  while (sum == 0 && rank > 0 && with_rank[rank] == 0) --rank;  // these would leave it at 0
  for (; rank > 0; --rank) sum = (sum + with_rank[rank]) / 2;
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
  fastest_dense_code().pack(registers, value_.data() + kHeaderBytes);
}

bool HyperLogLog::raise_all(const Registers& registers) {
  for (size_t i = 0; i < kRegisters && !is_dense(value_); ++i) {
    if (registers[i] > 0 && raise({i, registers[i]}) == Raised::kDamaged) return false;
  }
  if (is_dense(value_)) store_dense(registers);
  return true;
}

HyperLogLog::Raised HyperLogLog::raise(RankedElement element) {
  if (element.rank > kSparseRankMax && !make_dense()) return Raised::kDamaged;
  return is_dense(value_) ? raise_dense(element) : raise_sparse(element);
}

HyperLogLog::Raised HyperLogLog::raise_dense(RankedElement element) {
  const uint8_t old =
      raise_register(element, [this](size_t byte) -> char& { return value_[byte]; });
  return old < element.rank ? Raised::kYes : Raised::kNo;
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
