// What the parsers of commands of several types share.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "command/families.h"
#include "command/parse.h"

namespace kvorum::command {

// The Check that accepts whatever `kParse(args, kFixed..., reply)` accepts.
template <auto kParse, auto... kFixed>
bool parses(Args args, ReplyWriter& reply) {
  return kParse(args, kFixed..., reply).has_value();
}

template <size_t kAt>
bool check_integer(Args args, ReplyWriter& reply) {
  return parse_integer(args[kAt], reply).has_value();
}

// An integer of at least `least`. Otherwise writes `error` and returns nullopt.
inline std::optional<uint64_t> parse_at_least(std::string_view text, int64_t least,
                                              std::string_view error, ReplyWriter& reply) {
  const std::optional<int64_t> value = parse_integer(text);
  if (value && *value >= least) return static_cast<uint64_t>(*value);
  return refuse_call(error, reply);
}

// Like parse_integer(), but writes the error `negative` for an integer below 0.
inline std::optional<uint64_t> parse_count(std::string_view text, std::string_view negative,
                                           ReplyWriter& reply) {
  const std::optional<int64_t> count = parse_integer(text, reply);
  if (!count) return std::nullopt;
  if (*count >= 0) return static_cast<uint64_t>(*count);
  return refuse_call(negative, reply);
}

// What the time means for EXPIRE, HEXPIRE or one of their relatives.
struct ExpireCommand {
  std::string_view name;
  TimeUnit unit;
  TimeBase base;

  // In Unix milliseconds. nullopt: it overflows, and an error reply was written.
  std::optional<int64_t> deadline_of(int64_t time, UnixMillis now, ReplyWriter& reply) const {
    const int64_t factor = unit == TimeUnit::kSeconds ? 1000 : 1;
    const int64_t start = base == TimeBase::kNow ? static_cast<int64_t>(now) : 0;
    int64_t when = 0;
    if (__builtin_mul_overflow(time, factor, &when) || __builtin_add_overflow(when, start, &when)) {
      write_invalid_expire(name, reply);
      return std::nullopt;
    }
    return when;
  }
};

// The count of `<command> key [count]`. nullopt: an error reply was written.
inline std::optional<uint64_t> parse_popped(Args args, ReplyWriter& reply) {
  if (args.size() == 2) return 1;
  if (args.size() != 3) return refuse_call(errors::kSyntax, reply);
  return parse_at_least(args[2], 0, "ERR value is out of range, must be positive", reply);
}

// For Write::handles of SPOP, ZPOPMIN and ZPOPMAX.
inline std::optional<HandledValue> handled_by_counted_pop(Args args) {
  if (args.size() != 3) return std::nullopt;
  const int64_t count = std::max<int64_t>(0, parse_integer(args[2]).value_or(0));
  return HandledValue{.key = args[1], .elements_max = static_cast<uint64_t>(count)};
}

// LMPOP and ZMPOP: numkeys key [key ...] <front | back> [COUNT count]
struct PopFromFirst {
  Args keys;
  bool from_back = false;
  uint64_t count = 1;
};

// nullopt: an error reply was written.
inline std::optional<PopFromFirst> parse_mpop(Args args, std::string_view front,
                                              std::string_view back, ReplyWriter& reply) {
  const auto key_count = parse_at_least(args[1], 1, "ERR numkeys should be greater than 0", reply);
  if (!key_count) return std::nullopt;
  const Args rest = args.subspan(2);
  if (*key_count >= rest.size()) return refuse_call(errors::kSyntax, reply);
  const Args options = rest.subspan(*key_count);
  const bool from_front = is_word(options[0], front);
  if (!from_front && !is_word(options[0], back)) return refuse_call(errors::kSyntax, reply);
  const bool with_count = options.size() > 2 && is_word(options[1], "count");
  std::optional<uint64_t> count = 1;
  if (with_count) {
    count = parse_at_least(options[2], 1, "ERR count should be greater than 0", reply);
  }
  if (!count) return std::nullopt;
  if (options.size() != (with_count ? 3 : 1)) return refuse_call(errors::kSyntax, reply);
  return PopFromFirst{rest.first(*key_count), !from_front, *count};
}

inline std::optional<HandledValue> handled_by_mpop(Args args, std::string_view front,
                                                   std::string_view back) {
  std::string ignored;
  ReplyWriter reply(ignored, resp::Protocol::kResp2);
  const std::optional<PopFromFirst> pop = parse_mpop(args, front, back, reply);
  if (!pop) return std::nullopt;
  return HandledValue{
      .key = pop->keys[0], .elements_max = pop->count, .more_keys = pop->keys.subspan(1)};
}

}  // namespace kvorum::command
