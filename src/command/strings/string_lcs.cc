#include <algorithm>
#include <bit>
#include <cstring>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "command/executable.h"
#include "command/families.h"
#include "command/strings/string_access.h"

namespace kvorum::command {

using storage::Record;

namespace {

// The maximum product of the lengths: that of Redis, and the one below kAnySize.
constexpr uint64_t kLcsCellsMax = 128 << 20;
constexpr uint64_t kLegacyLcsCellsMax = 16 << 20;

struct LcsOptions {
  bool length = false;
  bool ranges = false;
  bool with_match_length = false;
  uint64_t shortest_match = 0;
};

std::optional<LcsOptions> parse_lcs_options(Args args, ReplyWriter& reply) {
  LcsOptions options;
  for (size_t i = 3; i < args.size(); ++i) {
    if (is_word(args[i], "idx")) {
      options.ranges = true;
    } else if (is_word(args[i], "len")) {
      options.length = true;
    } else if (is_word(args[i], "withmatchlen")) {
      options.with_match_length = true;
    } else if (is_word(args[i], "minmatchlen") && i + 1 < args.size()) {
      const std::optional<int64_t> length = parse_integer(args[++i], reply);
      if (!length) return std::nullopt;
      options.shortest_match = static_cast<uint64_t>(std::max<int64_t>(*length, 0));
    } else {
      return refuse_call(errors::kSyntax, reply);
    }
  }
  if (options.length && options.ranges) {
    return refuse_call("ERR If you want both the length and indexes, please just use IDX.", reply);
  }
  return options;
}

// at(i, j) is the length of the longest common subsequence of the first i bytes of a and the first
// j bytes of b. There is a row for each prefix of the longer string, with a bit for each byte of
// the shorter one, which is 0 where the length grows (Hyyrö, "Bit-parallel LCS-length computation
// revisited").
class LcsTable {
 public:
  LcsTable(std::string_view a, std::string_view b) : swapped_(a.size() < b.size()) {
    if (swapped_) std::swap(a, b);
    row_bytes_ = (b.size() + 7) / 8;
    rows_.assign((a.size() + 1) * row_bytes_ + sizeof(uint64_t), '\xff');
    if (!b.empty()) fill(a, b);
  }

  uint32_t at(size_t i, size_t j) const {
    if (swapped_) std::swap(i, j);
    int length = 0;
    for (size_t bit = 0; bit < j; bit += 64) {
      const uint64_t grows = ~get_u64_le(rows_.data() + i * row_bytes_ + bit / 8);
      length += std::popcount(j - bit < 64 ? grows << (64 - (j - bit)) : grows);
    }
    return static_cast<uint32_t>(length);
  }

 private:
  void fill(std::string_view longer, std::string_view shorter) {
    const size_t words = (shorter.size() + 63) / 64;
    std::vector<uint64_t> places(256 * words);  // of each byte value in `shorter`
    for (size_t j = 0; j < shorter.size(); ++j) {
      places[static_cast<uint8_t>(shorter[j]) * words + j / 64] |= uint64_t{1} << j % 64;
    }
    std::vector<uint64_t> row(words, ~uint64_t{0});
    for (size_t i = 0; i < longer.size(); ++i) {
      const uint64_t* const equal = &places[static_cast<uint8_t>(longer[i]) * words];
      bool carry = false;
      for (size_t word = 0; word < words; ++word) {
        uint64_t sum = 0;
        const bool wrapped = __builtin_add_overflow(row[word], row[word] & equal[word], &sum);
        carry = __builtin_add_overflow(sum, uint64_t{carry}, &sum) || wrapped;
        row[word] = sum | (row[word] & ~equal[word]);
      }
      std::memcpy(rows_.data() + (i + 1) * row_bytes_, row.data(), row_bytes_);
    }
  }

  bool swapped_;
  size_t row_bytes_ = 0;
  std::string rows_;
};

// A run of equal bytes: a[a_first, a_first + length) and b[b_first, b_first + length).
struct Match {
  size_t a_first;
  size_t b_first;
  size_t length;
};

// The runs of a longest common subsequence, last first. If there are several, the one that Redis
// finds.
std::vector<Match> find_matches(std::string_view a, std::string_view b, const LcsTable& table) {
  std::vector<Match> matches;
  size_t i = a.size();
  size_t j = b.size();
  bool adjoins = false;
  while (i > 0 && j > 0) {
    if (a[i - 1] == b[j - 1]) {
      --i;
      --j;
      if (!adjoins) matches.push_back({0, 0, 0});
      matches.back() = {i, j, matches.back().length + 1};
      adjoins = true;
    } else {
      table.at(i - 1, j) > table.at(i, j - 1) ? --i : --j;
      adjoins = false;
    }
  }
  return matches;
}

void write_range(size_t first, size_t length, ReplyWriter& reply) {
  reply.array(2);
  reply.integer(static_cast<int64_t>(first));
  reply.integer(static_cast<int64_t>(first + length - 1));
}

void write_matches(std::vector<Match> matches, const LcsOptions& options, uint32_t length,
                   ReplyWriter& reply) {
  std::erase_if(matches, [&](const Match& match) { return match.length < options.shortest_match; });
  reply.map(2);
  reply.bulk("matches");
  reply.array(matches.size());
  for (const Match& match : matches) {
    reply.array(options.with_match_length ? 3 : 2);
    write_range(match.a_first, match.length, reply);
    write_range(match.b_first, match.length, reply);
    if (options.with_match_length) reply.integer(static_cast<int64_t>(match.length));
  }
  reply.bulk("len");
  reply.integer(length);
}

std::string subsequence(std::string_view a, const std::vector<Match>& matches) {
  std::string text;
  for (auto match = matches.rbegin(); match != matches.rend(); ++match) {
    text += a.substr(match->a_first, match->length);
  }
  return text;
}

// nullopt: an error reply was written.
std::optional<uint64_t> compared_size(Keyspace& keys, std::string_view key, ReplyWriter& reply) {
  const std::optional<Record> stored = keys.find_stored(key);
  if (stored && !holds_string(*stored)) {
    return refuse_call("ERR The specified keys must contain string values", reply);
  }
  const StringValue value(keys.view(), stored);
  pay_for_chunks(keys, value);
  return value.size();
}

// If the view is lost, the key may have another size by now.
std::string compared_bytes(Keyspace& keys, std::string_view key, uint64_t size) {
  std::string bytes(size, '\0');
  StringValue(keys.view(), keys.keys().stored(key)).read(0, bytes);
  return bytes;
}

void lcs(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<uint64_t> a_size = compared_size(keys, args[1], reply);
  if (!a_size) return;
  const std::optional<uint64_t> b_size = compared_size(keys, args[2], reply);
  if (!b_size) return;
  const std::optional<LcsOptions> options = parse_lcs_options(args, reply);
  if (!options) return;
  const bool legacy = !keys.feature_level().has_any_size();
  if (*a_size + 1 > (legacy ? kLegacyLcsCellsMax : kLcsCellsMax) / (*b_size + 1)) {
    return reply.error(
        "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
  }
  const uint64_t cells = *a_size * *b_size;
  if (!keys.spend(legacy ? cells : cells / 16 + *a_size + *b_size)) return reply.leave_out();
  if (cells > 0 && *a_size + *b_size > working_bytes_max(keys, reply)) return reply.leave_out();
  const std::string a = compared_bytes(keys, args[1], cells > 0 ? *a_size : 0);
  const std::string b = compared_bytes(keys, args[2], cells > 0 ? *b_size : 0);
  const LcsTable table(a, b);
  const uint32_t length = table.at(a.size(), b.size());
  if (options->length) return reply.integer(length);
  std::vector<Match> matches = find_matches(a, b, table);
  if (options->ranges) return write_matches(std::move(matches), *options, length, reply);
  reply.bulk(subsequence(a, matches));
}

constexpr CommandSpec kStringLcsRows[] = {
    {.name = "lcs",
     .arity = -3,
     .flags = kFlagReadOnly,
     .keys = kTwoKeys,
     .group = "string",
     .since = "7.0.0",
     .complexity = "O(N*M) where N and M are the lengths of the strings",
     .summary = "Gives the longest common subsequence of two strings",
     .syntax = "key1 key2 [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]",
     .handler = Read{lcs}},
};

}  // namespace

std::span<const CommandSpec> string_lcs_commands() {
  return kStringLcsRows;
}

}  // namespace kvorum::command
