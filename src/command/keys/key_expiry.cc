#include <fmt/format.h>

#include "command/families.h"
#include "command/types/arguments.h"

namespace kvorum::command {

using storage::KeyHeader;

namespace {

constexpr ExpireCommand kExpire{"expire", TimeUnit::kSeconds, TimeBase::kNow};
constexpr ExpireCommand kPexpire{"pexpire", TimeUnit::kMilliseconds, TimeBase::kNow};
constexpr ExpireCommand kExpireAt{"expireat", TimeUnit::kSeconds, TimeBase::kEpoch};
constexpr ExpireCommand kPexpireAt{"pexpireat", TimeUnit::kMilliseconds, TimeBase::kEpoch};

struct ExpireOptions {
  bool if_none = false;     // NX
  bool if_some = false;     // XX
  bool if_greater = false;  // GT
  bool if_less = false;     // LT
};

std::optional<ExpireOptions> parse_expire_options(Args args, ReplyWriter& reply) {
  ExpireOptions options;
  for (std::string_view arg : args.subspan(3)) {
    if (is_word(arg, "nx")) {
      options.if_none = true;
    } else if (is_word(arg, "xx")) {
      options.if_some = true;
    } else if (is_word(arg, "gt")) {
      options.if_greater = true;
    } else if (is_word(arg, "lt")) {
      options.if_less = true;
    } else {
      // Printed as a C string, without trailing line breaks, which would end the reply.
      const std::string_view shown = arg.substr(0, arg.find('\0'));
      const size_t size = shown.find_last_not_of("\r\n") + 1;
      return refuse_call(fmt::format("ERR Unsupported option {}", shown.substr(0, size)), reply);
    }
  }
  if (options.if_none && (options.if_some || options.if_greater || options.if_less)) {
    reply.error("ERR NX and XX, GT or LT options at the same time are not compatible");
    return std::nullopt;
  }
  if (options.if_greater && options.if_less) {
    return refuse_call("ERR GT and LT options at the same time are not compatible", reply);
  }
  return options;
}

// Unlike parse_deadline, accepts past and negative times.
std::optional<int64_t> parse_time(const ExpireCommand& command, std::string_view text,
                                  UnixMillis now, ReplyWriter& reply) {
  const std::optional<int64_t> time = parse_integer(text, reply);
  return time ? command.deadline_of(*time, now, reply) : std::nullopt;
}

// A key without a deadline is treated as if it expired later than any time.
bool allows(const ExpireOptions& options, UnixMillis deadline, int64_t when) {
  const bool some = deadline != 0;
  const auto current = static_cast<int64_t>(deadline);
  if (options.if_none && some) return false;
  if (options.if_some && !some) return false;
  if (options.if_greater && (!some || when <= current)) return false;
  if (options.if_less && some && when >= current) return false;
  return true;
}

template <const ExpireCommand& command>
bool check_expire_key(Args args, ReplyWriter& reply) {
  return parse_expire_options(args, reply) && parse_time(command, args[2], 0, reply);
}

template <const ExpireCommand& command>
void expire_key(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<ExpireOptions> options = parse_expire_options(args, reply);
  if (!options) return;
  const std::optional<int64_t> when = parse_time(command, args[2], keys.now(), reply);
  if (!when) return;
  const std::optional<KeyHeader> header = keys.open_header(args[1]);
  if (!header || !allows(*options, header->deadline, *when)) return reply.integer(0);
  if (*when <= static_cast<int64_t>(keys.now())) {
    keys.remove(args[1], *header, events::kDel);
  } else {
    keys.set_deadline(args[1], *header, static_cast<UnixMillis>(*when), events::kExpire);
  }
  reply.integer(1);
}

// -2: no such key, -1: no deadline.
template <TimeUnit unit, TimeBase base>
void write_deadline(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<KeyHeader> header = keys.find_header(args[1]);
  if (!header) return reply.integer(-2);
  if (header->deadline == 0) return reply.integer(-1);
  const UnixMillis time = base == TimeBase::kNow ? header->deadline - keys.now() : header->deadline;
  reply.integer(static_cast<int64_t>(unit == TimeUnit::kSeconds ? (time + 500) / 1000 : time));
}

void persist(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<KeyHeader> header = keys.open_header(args[1]);
  if (!header || header->deadline == 0) return reply.integer(0);
  keys.set_deadline(args[1], *header, 0, events::kPersist);
  reply.integer(1);
}

constexpr CommandSpec kKeyExpiryRows[] = {
    {.name = "expire",
     .arity = -3,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "generic",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Sets the time to live of a key in seconds",
     .syntax = "key seconds [NX | XX | GT | LT]",
     .handler = Write{expire_key<kExpire>, handled_value},
     .check = check_expire_key<kExpire>},
    {.name = "pexpire",
     .arity = -3,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "generic",
     .since = "2.6.0",
     .complexity = "O(1)",
     .summary = "Sets the time to live of a key in milliseconds",
     .syntax = "key milliseconds [NX | XX | GT | LT]",
     .handler = Write{expire_key<kPexpire>, handled_value},
     .check = check_expire_key<kPexpire>},
    {.name = "expireat",
     .arity = -3,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "generic",
     .since = "1.2.0",
     .complexity = "O(1)",
     .summary = "Sets the second at which a key is removed",
     .syntax = "key unix-time-seconds [NX | XX | GT | LT]",
     .handler = Write{expire_key<kExpireAt>, handled_value},
     .check = check_expire_key<kExpireAt>},
    {.name = "pexpireat",
     .arity = -3,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "generic",
     .since = "2.6.0",
     .complexity = "O(1)",
     .summary = "Sets the millisecond at which a key is removed",
     .syntax = "key unix-time-milliseconds [NX | XX | GT | LT]",
     .handler = Write{expire_key<kPexpireAt>, handled_value},
     .check = check_expire_key<kPexpireAt>},
    {.name = "ttl",
     .arity = 2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .group = "generic",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Gives the time to live of a key in seconds",
     .syntax = "key",
     .tips = "nondeterministic_output",
     .handler = Read{write_deadline<TimeUnit::kSeconds, TimeBase::kNow>}},
    {.name = "pttl",
     .arity = 2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .group = "generic",
     .since = "2.6.0",
     .complexity = "O(1)",
     .summary = "Gives the time to live of a key in milliseconds",
     .syntax = "key",
     .tips = "nondeterministic_output",
     .handler = Read{write_deadline<TimeUnit::kMilliseconds, TimeBase::kNow>}},
    {.name = "expiretime",
     .arity = 2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .group = "generic",
     .since = "7.0.0",
     .complexity = "O(1)",
     .summary = "Gives the second at which a key is removed",
     .syntax = "key",
     .handler = Read{write_deadline<TimeUnit::kSeconds, TimeBase::kEpoch>}},
    {.name = "pexpiretime",
     .arity = 2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .group = "generic",
     .since = "7.0.0",
     .complexity = "O(1)",
     .summary = "Gives the millisecond at which a key is removed",
     .syntax = "key",
     .handler = Read{write_deadline<TimeUnit::kMilliseconds, TimeBase::kEpoch>}},
    {.name = "persist",
     .arity = 2,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "generic",
     .since = "2.2.0",
     .complexity = "O(1)",
     .summary = "Clears the time to live of a key",
     .syntax = "key",
     .handler = Write{persist, handled_value}},
};

}  // namespace

std::span<const CommandSpec> key_expiry_commands() {
  return kKeyExpiryRows;
}

}  // namespace kvorum::command
