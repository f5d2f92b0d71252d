// Parses numbers, times and option words as strictly as Redis does. Defines the error messages that
// several commands share.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "command/spec.h"

namespace kvorum::command {

namespace errors {
inline constexpr std::string_view kWrongType =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr std::string_view kNotInteger = "ERR value is not an integer or out of range";
inline constexpr std::string_view kNotFloat = "ERR value is not a valid float";
inline constexpr std::string_view kSyntax = "ERR syntax error";
inline constexpr std::string_view kNoDatabase = "ERR DB index is out of range";
inline constexpr std::string_view kDatabaseInRepair =
    "TRYAGAIN databases above 15 can be used once the upgrade has repaired old keys";
inline constexpr std::string_view kNoSuchKey = "ERR no such key";
inline constexpr std::string_view kSameObject = "ERR source and destination objects are the same";
inline constexpr std::string_view kTooLong =
    "ERR string exceeds maximum allowed size (proto-max-bulk-len)";
}  // namespace errors

// For parsers: these write the error, and return nullopt or false.
inline std::nullopt_t refuse_call(std::string_view error, resp::ReplyWriter& reply) {
  reply.error(error);
  return std::nullopt;
}
inline bool fail_parsing(std::string_view error, resp::ReplyWriter& reply) {
  reply.error(error);
  return false;
}

// Ignores the case of `text`. `word` is lower-case ASCII.
bool is_word(std::string_view text, std::string_view word);

// Whether the name of a channel is reserved for watches, so that nobody can publish there.
inline bool is_watch_channel(std::string_view name) {
  return name.starts_with("__watch__:") || name.starts_with("__watch__@");
}

// A decimal integer in canonical form: no spaces, plus sign, leading zeros or "-0".
std::optional<int64_t> parse_integer(std::string_view text);
// The same, but writes the error kNotInteger if it returns nullopt.
std::optional<int64_t> parse_integer(std::string_view text, resp::ReplyWriter& reply);
// The same for 32 bits. An integer outside of this range has an error message of its own.
std::optional<int32_t> parse_int(std::string_view text, resp::ReplyWriter& reply);

// The number of a database that a command may use. nullopt: an error reply was written.
std::optional<uint32_t> parse_database(Keyspace& keys, std::string_view text,
                                       resp::ReplyWriter& reply);

// What strtod accepts, but without text before or after it. nullopt if this is not a number, or a
// number that is too large or too small.
std::optional<double> parse_double(std::string_view text);
// The same, but writes `error` if it returns nullopt.
std::optional<double> parse_double(std::string_view text, resp::ReplyWriter& reply,
                                   std::string_view error = errors::kNotFloat);

// Like parse_real and format_real (real.h), but with the processor's own arithmetic. INCRBYFLOAT
// used these before feature level 1.
std::optional<long double> parse_long_double(std::string_view text);
std::string format_long_double(long double value);

enum class TimeUnit : uint8_t { kSeconds, kMilliseconds };
enum class TimeBase : uint8_t { kNow, kEpoch };

// Writes the error "wrong number of arguments for '<command>' command". The table checks the arity;
// this is for rules that it cannot express, such as pairs.
void write_wrong_arity(std::string_view command, resp::ReplyWriter& reply);

// Writes the error "invalid expire time in '<command>' command". `command` is the row's name.
void write_invalid_expire(std::string_view command, resp::ReplyWriter& reply);

// The timeout of a blocking command, in seconds with a fraction; 0: none. nullopt: an error reply
// was written.
std::optional<std::chrono::milliseconds> parse_timeout(std::string_view text,
                                                       resp::ReplyWriter& reply);

// A time to live, which must be positive, in SET and similar commands. nullopt: an error reply was
// written. `now` is ignored for TimeBase::kEpoch.
std::optional<UnixMillis> parse_deadline(std::string_view text, TimeUnit unit, TimeBase base,
                                         UnixMillis now, std::string_view command,
                                         resp::ReplyWriter& reply);

}  // namespace kvorum::command
