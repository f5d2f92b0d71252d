// The conditional writes of Redis 8.4, and the digest that they can compare.
#include <limits>

#include "command/families.h"
#include "command/strings/digest.h"
#include "command/strings/set_options.h"
#include "command/strings/string_access.h"

namespace kvorum::command {

namespace {

void write_string_digest(Keyspace& keys, Args args, ReplyWriter& reply) {
  constexpr uint64_t kHashedBytesPerStep = 16;
  const std::optional<StringValue> value = find_string(keys, args[1], reply);
  if (!value) return;
  if (!value->exists()) return reply.null();
  if (!keys.spend(value->size() / kHashedBytesPerStep)) return reply.leave_out();
  reply.bulk(string_digest(*value));
}

// As in Redis, the condition itself is only checked if the key holds a string.
bool check_delex(Args args, ReplyWriter& reply) {
  if (args.size() == 2 || args.size() == 4) return true;
  write_wrong_arity("delex", reply);
  return false;
}

void delex(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (!check_delex(args, reply)) return;
  const Keyspace::Old old = keys.open_header(args[1]);
  if (!old) return reply.integer(0);
  if (args.size() == 4) {
    if (old->type != ValueType::kString) {
      return reply.error("ERR Key should be of string type if conditions are specified");
    }
    const SetCondition condition = condition_named(args[2]);
    if (!compares_value(condition)) {
      return reply.error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
    }
    const StringValue value(keys.view(), keys.open_stored(args[1]));
    const std::optional<bool> met = meets_condition(keys, value, condition, args[3], reply);
    if (!met) return;
    if (!*met) return reply.integer(0);
  }
  keys.remove(args[1], *old, events::kDel);
  reply.integer(1);
}

std::optional<HandledValue> handled_by_delex(Args args) {
  if (args.size() != 4 || !compares_digest(condition_named(args[2]))) return std::nullopt;
  return HandledValue{.key = args[1], .all_chunks = true};
}

struct MsetexCall {
  Args pairs;
  SetOptions options;
  UnixMillis deadline = 0;
};

std::optional<MsetexCall> parse_msetex(Args args, UnixMillis now, ReplyWriter& reply) {
  const int64_t count = parse_integer(args[1]).value_or(0);
  if (count < 1 || count > std::numeric_limits<int32_t>::max()) {
    return refuse_call("ERR invalid numkeys value", reply);
  }
  const size_t options_at = 2 + 2 * static_cast<size_t>(count);
  if (options_at > args.size()) return refuse_call("ERR wrong number of key-value pairs", reply);
  const std::optional<SetOptions> options = parse_set_options(args, options_at, SetDialect::kSet);
  if (!options || options->get || compares_value(options->condition)) {
    return refuse_call(errors::kSyntax, reply);
  }
  const std::optional<UnixMillis> deadline = deadline_in(*options, now, "msetex", reply);
  if (!deadline) return std::nullopt;
  return MsetexCall{args.first(options_at).subspan(2), *options, *deadline};
}

bool check_msetex(Args args, ReplyWriter& reply) {
  return parse_msetex(args, 0, reply).has_value();
}

void msetex(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<MsetexCall> call = parse_msetex(args, keys.now(), reply);
  if (!call) return;
  const auto& [pairs, options, deadline] = *call;
  keys.expect(pairs, 2);
  for (size_t i = 0; options.condition != SetCondition::kAlways && i < pairs.size(); i += 2) {
    const bool exists = keys.open_header(pairs[i]).has_value();
    if (!existence_allows(options.condition, exists)) return reply.integer(0);
  }
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const Keyspace::Old old = keys.open_header(pairs[i]);
    keys.put(pairs[i], old, pairs[i + 1],
             {.deadline = options.keep_deadline && old ? old->deadline : deadline,
              .event = events::kSet,
              .announce_deadline = options.has_time});
  }
  reply.integer(1);
}

constexpr CommandSpec kStringConditionalRows[] = {
    {.name = "digest",
     .arity = 2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .group = "string",
     .since = "8.4.0",
     .complexity = "O(N) where N is the length of the string",
     .summary = "Returns the XXH3 hash of the string at a key",
     .syntax = "key",
     .handler = Read{write_string_digest},
     .level = kRedis8},
    {.name = "delex",
     .arity = -2,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW delete variable_flags",
     .group = "string",
     .since = "8.4.0",
     .complexity = "O(N) where N is the length of the compared string",
     .summary = "Removes a key if its string or the string's digest meets a condition",
     .syntax = "key [IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest]",
     .handler = Write{delex, handled_by_delex},
     .check = check_delex,
     .level = kRedis8},
    {.name = "msetex",
     .arity = -4,
     .flags = kFlagWrite | kFlagDenyOom | kFlagMovableKeys,
     .keys = {.step = 2},  // of the counted keys
     .key_count_at = 1,
     .key_flags = "OW update",
     .group = "string",
     .since = "8.4.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Sets several strings and their time to live at once, if a condition is met",
     .syntax = "numkeys:integer key value [key value ...] [NX | XX] [EX seconds | PX milliseconds "
               "| EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
     .tips = "request_policy:multi_shard response_policy:all_succeeded",
     .handler = Write{msetex},
     .check = check_msetex,
     .level = kRedis8},
};

}  // namespace

std::span<const CommandSpec> string_conditional_commands() {
  return kStringConditionalRows;
}

}  // namespace kvorum::command
