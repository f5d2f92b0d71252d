#include <fmt/format.h>

#include <cmath>
#include <limits>
#include <tl/expected.hpp>

#include "command/families.h"
#include "command/handled_value.h"
#include "command/real.h"
#include "command/strings/string_access.h"
#include "command/types/arguments.h"

namespace kvorum::command {

using storage::Record;

namespace {

void add_integer(Keyspace& keys, std::string_view key, int64_t increment, ReplyWriter& reply) {
  const std::optional<Record> record = open_number(keys, key);
  if (!check_type(record, ValueType::kString, reply)) return;
  const std::optional<int64_t> value = record ? parse_integer(record->value, reply) : 0;
  if (!value) return;
  int64_t sum = 0;
  if (__builtin_add_overflow(*value, increment, &sum)) {
    return reply.error("ERR increment or decrement would overflow");
  }
  const fmt::format_int text(sum);
  update_string(keys, key, record, {text.data(), text.size()}, events::kIncrBy);
  reply.integer(sum);
}

std::optional<int64_t> parse_decrement(std::string_view text, ReplyWriter& reply) {
  std::optional<int64_t> decrement = parse_integer(text, reply);
  if (decrement != std::numeric_limits<int64_t>::min()) return decrement;
  return refuse_call("ERR decrement would overflow", reply);
}

constexpr std::string_view kNotFinite = "ERR increment would produce NaN or Infinity";

// The sum as text, or the error message.
using FloatSum = tl::expected<std::string, std::string_view>;

FloatSum add_reals(std::string_view value, std::string_view increment) {
  const std::optional<Real> a = parse_real(value);
  const std::optional<Real> b = parse_real(increment);
  if (!a || !b) return tl::unexpected(errors::kNotFloat);
  const std::optional<Real> sum = add(*a, *b);
  if (!sum) return tl::unexpected(kNotFinite);
  return format_real(*sum);
}

FloatSum add_long_doubles(std::string_view value, std::string_view increment) {
  const std::optional<long double> a = parse_long_double(value);
  const std::optional<long double> b = parse_long_double(increment);
  if (!a || !b) return tl::unexpected(errors::kNotFloat);
  const long double sum = *a + *b;
  if (std::isnan(sum) || std::isinf(sum)) return tl::unexpected(kNotFinite);
  return format_long_double(sum);
}

void incr(Keyspace& keys, Args args, ReplyWriter& reply) {
  add_integer(keys, args[1], 1, reply);
}

void decr(Keyspace& keys, Args args, ReplyWriter& reply) {
  add_integer(keys, args[1], -1, reply);
}

void incrby(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<int64_t> increment = parse_integer(args[2], reply);
  if (increment) add_integer(keys, args[1], *increment, reply);
}

bool check_decrby(Args args, ReplyWriter& reply) {
  return parse_decrement(args[2], reply).has_value();
}

void decrby(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<int64_t> decrement = parse_decrement(args[2], reply);
  if (decrement) add_integer(keys, args[1], -*decrement, reply);
}

// There is no check before the call is logged: Redis reports the wrong type first.
void incrbyfloat(Keyspace& keys, Args args, ReplyWriter& reply) {
  // Below level 1, older members may execute this entry with the processor's own arithmetic.
  const auto add_up = keys.feature_level().has_portable_floats() ? add_reals : add_long_doubles;
  const std::optional<Record> record = open_number(keys, args[1]);
  if (!check_type(record, ValueType::kString, reply)) return;
  const std::string_view value = record ? record->value : "0";
  const FloatSum sum = add_up(value, args[2]);
  if (!sum) return reply.error(sum.error());
  update_string(keys, args[1], record, *sum, events::kIncrByFloat);
  reply.bulk(*sum);
}

std::optional<HandledValue> handled_by_incrbyfloat(Args args) {
  return HandledValue{args[1], real_digits_max(args[2]), true};
}

constexpr CommandSpec kStringNumbersRows[] = {
    {.name = "incr",
     .arity = 2,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .group = "string",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Adds one to the integer at a key, which is 0 before it exists",
     .syntax = "key",
     .handler = Write{incr}},
    {.name = "decr",
     .arity = 2,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .group = "string",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Takes one from the integer at a key, which is 0 before it exists",
     .syntax = "key",
     .handler = Write{decr}},
    {.name = "incrby",
     .arity = 3,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .group = "string",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Adds to the integer at a key, which is 0 before it exists",
     .syntax = "key increment",
     .handler = Write{incrby},
     .check = check_integer<2>},
    {.name = "decrby",
     .arity = 3,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .group = "string",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Takes from the integer at a key, which is 0 before it exists",
     .syntax = "key decrement",
     .handler = Write{decrby},
     .check = check_decrby},
    {.name = "incrbyfloat",
     .arity = 3,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .group = "string",
     .since = "2.6.0",
     .complexity = "O(1)",
     .summary = "Adds to the number at a key, which is 0 before it exists",
     .syntax = "key increment:double",
     .handler = Write{incrbyfloat, handled_by_incrbyfloat}},
};

}  // namespace

std::span<const CommandSpec> string_numbers_commands() {
  return kStringNumbersRows;
}

}  // namespace kvorum::command
