#include "command/types/random_count.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "command/parse.h"

namespace kvorum::command {
namespace {

constexpr int64_t kCountMax = std::numeric_limits<int64_t>::max();

void write_out_of_range(int64_t least, ReplyWriter& reply) {
  reply.error(
      fmt::format("ERR value is out of range, value must between {} and {}", least, kCountMax));
}

}  // namespace

std::optional<int64_t> parse_random_count(std::string_view text, ReplyWriter& reply) {
  const std::optional<int64_t> count = parse_integer(text, reply);
  if (!count || *count >= -kCountMax) return count;
  write_out_of_range(-kCountMax, reply);
  return std::nullopt;
}

std::optional<RandomOptions> parse_random_options(Args args, std::string_view with_values,
                                                  ReplyWriter& reply) {
  const std::optional<int64_t> count = parse_random_count(args[2], reply);
  if (!count) return std::nullopt;
  if (args.size() > 4 || (args.size() == 4 && !is_word(args[3], with_values))) {
    return refuse_call(errors::kSyntax, reply);
  }
  const bool pairs = args.size() == 4;
  if (pairs && (*count < -kCountMax / 2 || *count > kCountMax / 2)) {
    return refuse_call("ERR value is out of range", reply);
  }
  return RandomOptions{*count, pairs};
}

std::optional<uint64_t> random_elements(Keyspace& keys, int64_t count, uint64_t available,
                                        ReplyWriter& reply) {
  if (available == 0) return 0;
  const auto draws_max = static_cast<int64_t>(keys.size_limits().draws_max);
  if (count < -draws_max) {
    write_out_of_range(-draws_max, reply);
    return std::nullopt;
  }
  const uint64_t elements =
      count < 0 ? static_cast<uint64_t>(-count) : std::min(static_cast<uint64_t>(count), available);
  if (!spend_elements(keys, elements, reply)) return std::nullopt;
  return elements;
}

}  // namespace kvorum::command
