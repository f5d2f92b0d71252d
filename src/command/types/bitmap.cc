#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/letter_case.h"
#include "command/families.h"
#include "command/strings/string_access.h"
#include "command/types/arguments.h"
#include "command/types/bits.h"

namespace kvorum::command {

namespace {

struct BitToSet {
  uint64_t offset = 0;
  bool on = false;
};

std::optional<BitToSet> parse_setbit(Args args, ReplyWriter& reply) {
  const std::optional<uint64_t> offset = parse_bit_offset(args[2]);
  const std::optional<int64_t> bit = parse_integer(args[3]);
  if (offset && (bit == 0 || bit == 1)) return BitToSet{*offset, bit == 1};
  return refuse_call(offset ? "ERR bit is not an integer or out of range" : kBadBitOffset, reply);
}

void setbit(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<BitToSet> bit = parse_setbit(args, reply);
  if (!bit) return;
  const uint64_t size = bit->offset / 8 + 1;
  if (size > keys.value_bytes_max()) return reply.error(kBadBitOffset);
  const std::optional<StringValue> old = open_string(keys, args[1], reply);
  if (!old) return;
  char byte = 0;
  old->read(size - 1, {&byte, 1});
  const bool before = bit_in(byte, bit->offset);
  if (old->size() < size || before != bit->on) {
    set_bit(byte, bit->offset, bit->on);
    patch_string(keys, args[1], *old, {size - 1, {&byte, 1}}, events::kSetBit);
  }
  reply.integer(before ? 1 : 0);
}

std::optional<HandledValue> handled_by_setbit(Args args) {
  return HandledValue{.key = args[1], .padded_to = parse_bit_offset(args[2]).value_or(0) / 8 + 1};
}

void getbit(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<uint64_t> offset = parse_bit_offset(args[2]);
  if (!offset) return reply.error(kBadBitOffset);
  const std::optional<StringValue> value = find_string(keys, args[1], reply);
  if (!value) return;
  char byte = 0;
  value->read(*offset / 8, {&byte, 1});
  reply.integer(bit_in(byte, *offset) ? 1 : 0);
}

BitRange all_bits(const StringValue& value) {
  return {0, value.size() * 8};
}

// The unit of `start` and `end`.
enum class RangeUnit : uint8_t { kByte, kBit };

std::optional<RangeUnit> parse_range_unit(std::string_view text, ReplyWriter& reply) {
  if (is_word(text, "byte")) return RangeUnit::kByte;
  if (is_word(text, "bit")) return RangeUnit::kBit;
  return refuse_call(errors::kSyntax, reply);
}

// The range from `start` to `end`, both included. Negative positions count from the end.
BitRange select_bits(const StringValue& value, int64_t start, int64_t end, RangeUnit unit) {
  const int64_t unit_bits = unit == RangeUnit::kByte ? 8 : 1;
  const int64_t size = static_cast<int64_t>(value.size()) * 8 / unit_bits;
  const int64_t first = std::max<int64_t>(start < 0 ? size + start : start, 0);
  const int64_t last = std::min(std::max<int64_t>(end < 0 ? size + end : end, 0), size - 1);
  if (first > last) return {};
  return {static_cast<uint64_t>(first * unit_bits), static_cast<uint64_t>((last + 1) * unit_bits)};
}

std::optional<BitRange> parse_counted_range(Args args, const StringValue& value,
                                            ReplyWriter& reply) {
  if (args.size() == 2) return all_bits(value);
  if (args.size() != 4 && args.size() != 5) return refuse_call(errors::kSyntax, reply);
  const std::optional<int64_t> start = parse_integer(args[2], reply);
  if (!start) return std::nullopt;
  const std::optional<int64_t> end = parse_integer(args[3], reply);
  if (!end) return std::nullopt;
  // Redis returns 0 before it looks at the unit.
  if (*start < 0 && *end < 0 && *start > *end) return BitRange{};
  const std::optional<RangeUnit> unit =
      args.size() == 5 ? parse_range_unit(args[4], reply) : RangeUnit::kByte;
  if (!unit) return std::nullopt;
  return select_bits(value, *start, *end, *unit);
}

// Reads look at eight bytes in each step.
[[nodiscard]] bool spend_on(Keyspace& keys, BitRange range) {
  return keys.spend(range.size() / 64);
}

// Calls `visit(piece, bits of the piece, bits before the piece)` until it returns false.
template <class Visit>
void for_each_piece_of(const StringValue& value, BitRange range, const Visit& visit) {
  value.for_each_piece(
      range.begin / 8, (range.end + 7) / 8, [&](uint64_t offset, std::string_view piece) {
        const uint64_t before = offset * 8;
        const uint64_t end = std::min<uint64_t>(range.end - before, piece.size() * 8);
        return visit(piece, BitRange{std::max(range.begin, before) - before, end}, before);
      });
}

// As in Redis 7.2, the other arguments are only checked if the key exists.
void bitcount(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<StringValue> value = find_string(keys, args[1], reply);
  if (!value) return;
  if (!value->exists()) return reply.integer(0);
  const std::optional<BitRange> range = parse_counted_range(args, *value, reply);
  if (!range) return;
  if (!spend_on(keys, *range)) return reply.leave_out();
  uint64_t ones = 0;
  for_each_piece_of(*value, *range, [&ones](std::string_view piece, BitRange bits, uint64_t) {
    ones += count_ones(piece, bits);
    return true;
  });
  reply.integer(static_cast<int64_t>(ones));
}

std::optional<BitRange> parse_searched_range(Args args, const StringValue& value,
                                             ReplyWriter& reply) {
  if (args.size() == 3) return all_bits(value);
  if (args.size() > 6) return refuse_call(errors::kSyntax, reply);
  const std::optional<int64_t> start = parse_integer(args[3], reply);
  if (!start) return std::nullopt;
  const std::optional<RangeUnit> unit =
      args.size() == 6 ? parse_range_unit(args[5], reply) : RangeUnit::kByte;
  if (!unit) return std::nullopt;
  const std::optional<int64_t> end = args.size() > 4 ? parse_integer(args[4], reply) : -1;
  if (!end) return std::nullopt;
  return select_bits(value, *start, *end, *unit);
}

void bitpos(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<int64_t> bit = parse_integer(args[2], reply);
  if (!bit) return;
  if (*bit != 0 && *bit != 1) return reply.error("ERR The bit argument must be 1 or 0.");
  const bool on = *bit == 1;
  const std::optional<StringValue> value = find_string(keys, args[1], reply);
  if (!value) return;
  if (!value->exists()) return reply.integer(on ? -1 : 0);
  const std::optional<BitRange> range = parse_searched_range(args, *value, reply);
  if (!range) return;
  std::optional<uint64_t> found;
  bool allowed = keys.spend(0);
  for_each_piece_of(*value, *range, [&](std::string_view piece, BitRange bits, uint64_t before) {
    allowed = spend_on(keys, bits);
    if (allowed) found = find_bit(piece, bits, on);
    if (found) *found += before;
    return allowed && !found;
  });
  if (!allowed) return reply.leave_out();
  // Without an end, the string is followed by zeros.
  const bool has_end = args.size() > 4;
  if (!found && !on && !has_end && !range->empty()) found = range->end;
  reply.integer(found ? static_cast<int64_t>(*found) : -1);
}

enum class BitOperation : uint8_t { kAnd, kOr, kXor, kNot, kDiff, kDiff1, kAndOr, kOne };

// These combine the first source with the union of the others.
bool singles_out_first(BitOperation operation) {
  return operation == BitOperation::kDiff || operation == BitOperation::kDiff1 ||
         operation == BitOperation::kAndOr;
}

std::optional<BitOperation> parse_bitop(Args args, FeatureLevel level, ReplyWriter& reply) {
  struct Row {
    std::string_view name;
    BitOperation operation;
    FeatureLevel level{};
  };
  static constexpr Row kRows[] = {
      {"AND", BitOperation::kAnd},
      {"OR", BitOperation::kOr},
      {"XOR", BitOperation::kXor},
      {"NOT", BitOperation::kNot},
      {"DIFF", BitOperation::kDiff, kRedis8},
      {"DIFF1", BitOperation::kDiff1, kRedis8},
      {"ANDOR", BitOperation::kAndOr, kRedis8},
      {"ONE", BitOperation::kOne, kRedis8},
  };
  const Row* row = std::ranges::find_if(
      kRows, [args](const Row& each) { return is_word(args[1], lower_case(each.name)); });
  if (row == std::end(kRows) || !level.allows(row->level)) {
    reply.error(errors::kSyntax);
  } else if (row->operation == BitOperation::kNot && args.size() != 4) {
    reply.error("ERR BITOP NOT must be called with a single source key.");
  } else if (singles_out_first(row->operation) && args.size() < 5) {
    reply.error(
        fmt::format("ERR BITOP {} must be called with at least two source keys.", row->name));
  } else {
    return row->operation;
  }
  return std::nullopt;
}

bool check_bitop(Args args, ReplyWriter& reply) {
  return parse_bitop(args, kFeatureLevelMax, reply).has_value();
}

// The inner loop has a fixed length, so that compilers use vector instructions.
template <class Combine>
void combine_bytes(char* __restrict result, const char* __restrict source, size_t size,
                   Combine combine) {
  constexpr size_t kBlockBytes = 64;
  size_t at = 0;
  for (; size - at >= kBlockBytes; at += kBlockBytes) {
#pragma GCC unroll 4
    for (size_t i = 0; i < kBlockBytes; ++i) {
      result[at + i] = static_cast<char>(combine(result[at + i], source[at + i]));
    }
  }
  for (; at < size; ++at) result[at] = static_cast<char>(combine(result[at], source[at]));
}

void combine_piece(char* result, std::string_view piece, BitOperation operation) {
  switch (operation) {
    case BitOperation::kAnd:
    case BitOperation::kAndOr:
      return combine_bytes(result, piece.data(), piece.size(), std::bit_and<>());
    case BitOperation::kOr:
      return combine_bytes(result, piece.data(), piece.size(), std::bit_or<>());
    case BitOperation::kXor:
    case BitOperation::kOne:
      return combine_bytes(result, piece.data(), piece.size(), std::bit_xor<>());
    case BitOperation::kNot:
      return combine_bytes(result, piece.data(), piece.size(),
                           [](char, char bits) { return ~bits; });
    case BitOperation::kDiff:
      return combine_bytes(result, piece.data(), piece.size(),
                           [](char first, char others) { return first & ~others; });
    case BitOperation::kDiff1:
      return combine_bytes(result, piece.data(), piece.size(),
                           [](char first, char others) { return ~first & others; });
  }
}

// Keeps the bits in `once` that exactly one source has had, and those in `seen` that any has had.
void combine_unique_bits(char* once, char* seen, std::string_view piece) {
  // So short that all passes over it stay in the processor's first cache.
  std::array<char, 4096> unseen;
  for (size_t at = 0; at < piece.size(); at += unseen.size()) {
    const std::string_view part = piece.substr(at, unseen.size());
    part.copy(unseen.data(), part.size());
    combine_piece(unseen.data(), {seen + at, part.size()}, BitOperation::kDiff);
    combine_piece(once + at, part, BitOperation::kDiff);
    combine_piece(once + at, {unseen.data(), part.size()}, BitOperation::kOr);
    combine_piece(seen + at, part, BitOperation::kOr);
  }
}

// Computes the result of BITOP part by part. Shorter sources are extended with zeros.
class BitCombiner {
 public:
  BitCombiner(Keyspace& keys, BitOperation operation) : keys_(keys), operation_(operation) {}

  // False: an error reply was written.
  [[nodiscard]] bool find_sources(Args names, ReplyWriter& reply) {
    if (operation_ == BitOperation::kOne && names.size() <= 2) operation_ = BitOperation::kXor;
    ReadAllowance allowance(keys_);
    for (const std::string_view name : names) {
      const std::optional<StringValue> value = find_string(keys_, name, reply);
      if (!value || !allowance.take(value->size(), reply)) return false;
      sources_.push_back({name, value->size(), sources_.empty()});
      longest_ = std::max(longest_, value->size());
      shortest_ = std::min(shortest_, value->size());
    }
    return true;
  }
  uint64_t size() const { return longest_; }

  // See Keyspace::FillPart.
  void fill(uint64_t offset, std::span<char> part) {
    if (operation_ == BitOperation::kAnd) {
      if (offset >= shortest_) return;
      part = part.first(std::min<uint64_t>(part.size(), shortest_ - offset));
    }
    std::erase_if(sources_, [offset](const Source& source) { return source.size <= offset; });
    const bool unites = operation_ == BitOperation::kOne || singles_out_first(operation_);
    if (unites) united_.assign(part.size(), '\0');
    for (const Source& source : sources_) {
      // A record only lasts until the next lookup. Scripts do not pay for this one.
      const StringValue value(keys_.view(), keys_.keys().stored(source.name));
      const uint64_t end = std::min(value.size(), offset + part.size());
      value.for_each_piece(offset, end, [&](uint64_t at, std::string_view piece) {
        add(source, part, at - offset, piece);
        return true;
      });
    }
    if (singles_out_first(operation_)) combine_piece(part.data(), united_, operation_);
  }

 private:
  struct Source {
    std::string_view name;
    uint64_t size = 0;
    bool first = false;
  };

  void add(const Source& source, std::span<char> part, size_t at, std::string_view piece) {
    if (operation_ == BitOperation::kOne) {
      combine_unique_bits(&part[at], &united_[at], piece);
    } else if (source.first && operation_ != BitOperation::kNot) {
      piece.copy(&part[at], piece.size());
    } else if (singles_out_first(operation_)) {
      combine_piece(&united_[at], piece, BitOperation::kOr);
    } else {
      combine_piece(&part[at], piece, operation_);
    }
  }

  Keyspace& keys_;
  BitOperation operation_;
  std::vector<Source> sources_;  // those that reach the current part
  uint64_t longest_ = 0;
  uint64_t shortest_ = kNoLimit;
  std::string united_;  // the union of all sources for ONE, otherwise of those after the first
};

void bitop(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<BitOperation> operation = parse_bitop(args, keys.feature_level(), reply);
  if (!operation) return;
  BitCombiner result(keys, *operation);
  if (!result.find_sources(args.subspan(3), reply)) return;
  const Keyspace::Old old = keys.open_header(args[2]);
  if (result.size() > 0) {
    const auto fill = [&result](uint64_t at, std::span<char> part) { result.fill(at, part); };
    keys.put_in_parts(args[2], old, result.size(), fill, {.event = events::kSet});
  } else if (old) {
    keys.remove(args[2], *old, events::kDel);
  }
  reply.integer(static_cast<int64_t>(result.size()));
}

std::optional<HandledValue> handled_by_bitop(Args args) {
  HandledValue handled = handled_values(args.subspan(3));
  handled.all_chunks = true;
  return handled;
}

constexpr CommandSpec kBitmapRows[] = {
    {.name = "setbit",
     .arity = 4,
     .flags = kFlagWrite | kFlagDenyOom | kFlagEditsString,
     .keys = kOneKey,
     .group = "bitmap",
     .since = "2.2.0",
     .complexity = "O(1)",
     .summary = "Sets or clears a bit of the string at a key and returns its old value",
     .syntax = "key offset value:integer",
     .handler = Write{setbit, handled_by_setbit},
     .check = parses<parse_setbit>,
     .level = kDataTypes},
    {.name = "getbit",
     .arity = 3,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .group = "bitmap",
     .since = "2.2.0",
     .complexity = "O(1)",
     .summary = "Returns a bit of the string at a key",
     .syntax = "key offset",
     .handler = Read{getbit},
     .level = kDataTypes},
    {.name = "bitcount",
     .arity = -2,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "bitmap",
     .since = "2.6.0",
     .complexity = "O(N) where N is the length of the range",
     .summary = "Counts the bits that are set in the string at a key",
     .syntax = "key [start end [BYTE | BIT]]",
     .handler = Read{bitcount},
     .level = kDataTypes},
    {.name = "bitpos",
     .arity = -3,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "bitmap",
     .since = "2.8.7",
     .complexity = "O(N) where N is the length of the range",
     .summary = "Finds the first bit that is set, or clear, in the string at a key",
     .syntax = "key bit:integer [start [end [BYTE | BIT]]]",
     .handler = Read{bitpos},
     .level = kDataTypes},
    {.name = "bitop",
     .arity = -4,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {2, -1, 1},
     .key_flags = "OW update@2;RO access@3",
     .group = "bitmap",
     .since = "2.6.0",
     .complexity = "O(N) where N is the total length of the strings",
     .summary = "Combines the bits of strings and stores the result at a key",
     .syntax = "<AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey:key key [key ...]",
     .handler = Write{bitop, handled_by_bitop},
     .check = check_bitop,
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> bitmap_commands() {
  return kBitmapRows;
}

}  // namespace kvorum::command
