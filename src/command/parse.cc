#include "command/parse.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <limits>

#include "base/letter_case.h"
#include "state/keyspace.h"

namespace kvorum::command {

bool is_word(std::string_view text, std::string_view word) {
  return text.size() == word.size() &&
         std::equal(text.begin(), text.end(), word.begin(),
                    [](char c, char lower) { return lower_letter(c) == lower; });
}

std::optional<int64_t> parse_integer(std::string_view text) {
  const std::string_view digits = text.starts_with('-') ? text.substr(1) : text;
  if (digits.empty() || (digits[0] == '0' && text.size() > 1)) return std::nullopt;
  int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

std::optional<int64_t> parse_integer(std::string_view text, resp::ReplyWriter& reply) {
  std::optional<int64_t> value = parse_integer(text);
  if (!value) reply.error(errors::kNotInteger);
  return value;
}

std::optional<int32_t> parse_int(std::string_view text, resp::ReplyWriter& reply) {
  using Limits = std::numeric_limits<int32_t>;
  const std::optional<int64_t> value = parse_integer(text, reply);
  if (!value) return std::nullopt;
  if (*value >= Limits::min() && *value <= Limits::max()) return static_cast<int32_t>(*value);
  reply.error(fmt::format("ERR value is out of range, value must between {} and {}", Limits::min(),
                          Limits::max()));
  return std::nullopt;
}

namespace {

// Digits and a point, too few to be out of range.
std::optional<double> parse_plain_decimal(std::string_view text) {
  constexpr size_t kBytesMax = 32;
  if (text.size() > kBytesMax) return std::nullopt;
  double value = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, value, std::chars_format::fixed);
  const bool whole = parsed.ec == std::errc() && parsed.ptr == end && std::isfinite(value);
  return whole ? std::optional(value) : std::nullopt;
}

// `convert` is strtod or strtold.
template <class Number>
std::optional<Number> parse_with(Number (*convert)(const char*, char**), std::string_view text) {
  if (text.empty() || std::isspace(static_cast<unsigned char>(text[0])) != 0) return std::nullopt;
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const Number value = convert(terminated.c_str(), &end);
  if (end != terminated.c_str() + terminated.size() || std::isnan(value)) return std::nullopt;
  if (errno == ERANGE && (std::isinf(value) || value == 0)) return std::nullopt;
  return value;
}

}  // namespace

std::optional<uint32_t> parse_database(Keyspace& keys, std::string_view text,
                                       resp::ReplyWriter& reply) {
  const std::optional<int32_t> number = parse_int(text, reply);
  if (!number) return std::nullopt;
  const auto database = static_cast<uint32_t>(*number);
  if (database >= keys.work_limits().databases) return refuse_call(errors::kNoDatabase, reply);
  if (keys.keys().databases().awaits_repair(database)) {
    return refuse_call(errors::kDatabaseInRepair, reply);
  }
  return database;
}

std::optional<double> parse_double(std::string_view text) {
  // These two round as strtod does, and are much faster.
  if (const std::optional<int64_t> whole = parse_integer(text)) return static_cast<double>(*whole);
  if (const std::optional<double> plain = parse_plain_decimal(text)) return plain;
  return parse_with(std::strtod, text);
}

std::optional<double> parse_double(std::string_view text, resp::ReplyWriter& reply,
                                   std::string_view error) {
  const std::optional<double> value = parse_double(text);
  if (!value) reply.error(error);
  return value;
}

std::optional<long double> parse_long_double(std::string_view text) {
  constexpr size_t kLongest = 5120;
  return text.size() < kLongest ? parse_with(std::strtold, text) : std::nullopt;
}

std::string format_long_double(long double value) {
  std::string text = fmt::format("{:.17f}", value);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

void write_wrong_arity(std::string_view command, resp::ReplyWriter& reply) {
  reply.error(fmt::format("ERR wrong number of arguments for '{}' command", command));
}

void write_invalid_expire(std::string_view command, resp::ReplyWriter& reply) {
  reply.error(fmt::format("ERR invalid expire time in '{}' command", command));
}

std::optional<std::chrono::milliseconds> parse_timeout(std::string_view text,
                                                       resp::ReplyWriter& reply) {
  // As in Redis, a fraction of a millisecond counts as a whole one.
  constexpr int64_t kMillisecondsMax = std::numeric_limits<int64_t>::max() / 2;
  const std::optional<double> seconds = parse_double(text);
  const double milliseconds = seconds ? std::ceil(*seconds * 1000) : 0;
  if (!seconds || milliseconds > static_cast<double>(kMillisecondsMax)) {
    reply.error(seconds ? "ERR timeout is out of range"
                        : "ERR timeout is not a float or out of range");
    return std::nullopt;
  }
  if (*seconds < 0) return refuse_call("ERR timeout is negative", reply);
  return std::chrono::milliseconds(static_cast<int64_t>(milliseconds));
}

std::optional<UnixMillis> parse_deadline(std::string_view text, TimeUnit unit, TimeBase base,
                                         UnixMillis now, std::string_view command,
                                         resp::ReplyWriter& reply) {
  std::optional<int64_t> time = parse_integer(text, reply);
  if (!time) return std::nullopt;
  const int64_t factor = unit == TimeUnit::kSeconds ? 1000 : 1;
  const int64_t start = base == TimeBase::kNow ? static_cast<int64_t>(now) : 0;
  int64_t deadline = 0;
  if (*time <= 0 || __builtin_mul_overflow(*time, factor, &deadline) ||
      __builtin_add_overflow(deadline, start, &deadline)) {
    write_invalid_expire(command, reply);
    return std::nullopt;
  }
  return static_cast<UnixMillis>(deadline);
}

}  // namespace kvorum::command
