#include "base/feature_level.h"
#include "command/families.h"
#include "command/handled_value.h"
#include "command/strings/set_options.h"
#include "command/strings/string_access.h"

namespace kvorum::command {

using storage::KeyHeader;
using storage::Record;

namespace {

void write_value(const std::optional<Record>& record, ReplyWriter& reply) {
  record ? reply.bulk(record->value) : reply.null();
}

// A string is only read if the read has the time for it, and the reply has the room.
void write_chunked(Keyspace& keys, const Record& stored, ReplyWriter& reply) {
  constexpr uint64_t kBytesPerStep = 16;
  const StringValue value(keys.view(), stored);
  if (!keys.spend(value.size() / kBytesPerStep) ||
      reply.buffer().size() + value.size() > reply.buffer_bytes_max()) {
    return reply.leave_out();
  }
  pay_for_chunks(keys, value);
  write_whole_string(value, reply);
}

// For a write that returns the string. nullopt: an error reply was written.
std::optional<StringValue> open_returned(Keyspace& keys, std::string_view key, ReplyWriter& reply) {
  std::optional<StringValue> value = open_string(keys, key, reply, Keyspace::Miss::kTold);
  if (value) pay_for_chunks(keys, *value);
  return value;
}

bool has_chunks(const std::optional<Record>& stored) {
  return stored && stored->header.type == storage::kChunkedString;
}

void put_string(Keyspace& keys, std::string_view key, const Keyspace::Old& old,
                std::string_view value) {
  keys.put(key, old, value, {.event = events::kSet});
}

// Whether SET's condition compares all bytes of the string, and so pays for them.
bool compares_all_bytes(const SetOptions& options, const StringValue& value) {
  return compares_value(options.condition) && !compares_digest(options.condition) &&
         value.size() == options.compare.size();
}

// Older members take the conditions of Redis 8 for syntax errors.
bool level_has_condition(const Keyspace& keys, SetCondition condition) {
  return !compares_value(condition) || condition == SetCondition::kIfEqual ||
         keys.feature_level().has_redis8();
}

// SET without options, by far the most common form.
void set_plain(Keyspace& keys, Args args, ReplyWriter& reply) {
  put_string(keys, args[1], keys.open_header(args[1]), args[2]);
  reply.ok();
}

std::optional<UnixMillis> parse_setex(Args args, TimeUnit unit, UnixMillis now,
                                      ReplyWriter& reply) {
  const std::string_view name = unit == TimeUnit::kSeconds ? "setex" : "psetex";
  return parse_deadline(args[2], unit, TimeBase::kNow, now, name, reply);
}

template <TimeUnit unit>
bool check_setex(Args args, ReplyWriter& reply) {
  return parse_setex(args, unit, 0, reply).has_value();
}

template <TimeUnit unit>
void setex(Keyspace& keys, Args args, ReplyWriter& reply) {
  const auto deadline = parse_setex(args, unit, keys.now(), reply);
  if (!deadline) return;
  keys.put(args[1], keys.open_header(args[1]), args[3],
           {.deadline = *deadline, .event = events::kSet, .announce_deadline = true});
  reply.ok();
}

bool check_pairs(Args args, std::string_view name, ReplyWriter& reply) {
  if (args.size() % 2 == 1) return true;
  write_wrong_arity(name, reply);
  return false;
}

void get(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<Record> record = keys.find_stored(args[1]);
  if (has_chunks(record)) return write_chunked(keys, *record, reply);
  if (check_type(record, ValueType::kString, reply)) write_value(record, reply);
}

bool check_set(Args args, ReplyWriter& reply) {
  if (args.size() == 3) return true;
  const std::optional<SetOptions> options = parse_set_options(args, 3, SetDialect::kSet);
  if (!options) return fail_parsing(errors::kSyntax, reply);
  return deadline_in(*options, 0, "set", reply).has_value();
}

void set(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (args.size() == 3) return set_plain(keys, args, reply);
  const std::optional<SetOptions> options = parse_set_options(args, 3, SetDialect::kSet);
  if (!options || !level_has_condition(keys, options->condition)) {
    return reply.error(errors::kSyntax);
  }
  std::optional<UnixMillis> deadline = deadline_in(*options, keys.now(), "set", reply);
  if (!deadline) return;
  // The old value is only read, and its type only checked, if an option refers to it.
  Keyspace::Old old;
  std::optional<bool> allowed;
  if (options->get || compares_value(options->condition)) {
    const auto miss = options->get ? Keyspace::Miss::kTold : Keyspace::Miss::kQuiet;
    const std::optional<StringValue> value = open_string(keys, args[1], reply, miss);
    if (!value) return;
    old = value->header();
    if (options->get && !compares_all_bytes(*options, *value)) pay_for_chunks(keys, *value);
    allowed = meets_condition(keys, *value, options->condition, options->compare, reply);
    if (!allowed) return;
    if (options->get) write_whole_string(*value, reply);
  } else {
    old = keys.open_header(args[1]);
    allowed = existence_allows(options->condition, old.has_value());
  }
  if (*allowed) {
    if (options->keep_deadline && old) deadline = old->deadline;
    keys.put(
        args[1], old, args[2],
        {.deadline = *deadline, .event = events::kSet, .announce_deadline = options->has_time});
  }
  if (!options->get) (*allowed) ? reply.ok() : reply.null();
}

std::optional<HandledValue> handled_whole_string(Args args) {
  return HandledValue{.key = args[1], .all_chunks = true, .returned = true};
}

// SET reads the old value to return it, or for its digest.
std::optional<HandledValue> handled_by_set(Args args) {
  std::optional<HandledValue> handled;
  for (size_t i = 3; i < args.size(); ++i) {
    if (is_word(args[i], "get")) return handled_whole_string(args);
    if (is_word(args[i], "ifdeq") || is_word(args[i], "ifdne")) {
      handled = HandledValue{.key = args[1], .all_chunks = true, .level = kRedis8};
    }
  }
  return handled;
}

void setnx(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (keys.open_header(args[1])) return reply.integer(0);
  put_string(keys, args[1], std::nullopt, args[2]);
  reply.integer(1);
}

uint64_t returned_string(Keyspace& keys, Args args) {
  const std::optional<Record> stored = keys.keys().stored(args[1]);
  return stored && holds_string(*stored) ? StringValue(keys.view(), stored).size() : 0;
}

void getset(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<StringValue> old = open_returned(keys, args[1], reply);
  if (!old) return;
  write_whole_string(*old, reply);
  put_string(keys, args[1], old->header(), args[2]);
}

void getdel(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<StringValue> old = open_returned(keys, args[1], reply);
  if (!old) return;
  write_whole_string(*old, reply);
  if (old->exists()) keys.remove(args[1], *old->header(), events::kDel);
}

// Only checks the syntax: if the key does not exist, Redis ignores an invalid time.
bool check_getex(Args args, ReplyWriter& reply) {
  if (parse_set_options(args, 2, SetDialect::kGetEx)) return true;
  return fail_parsing(errors::kSyntax, reply);
}

void getex(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<SetOptions> options = parse_set_options(args, 2, SetDialect::kGetEx);
  if (!options) return reply.error(errors::kSyntax);
  const std::optional<StringValue> value = open_returned(keys, args[1], reply);
  if (!value) return;
  if (!value->exists()) return reply.null();
  const std::optional<UnixMillis> deadline = deadline_in(*options, keys.now(), "getex", reply);
  if (!deadline) return;
  const KeyHeader old = *value->header();
  write_whole_string(*value, reply);
  if (options->has_time && *deadline <= keys.now()) {
    keys.remove(args[1], old, events::kDel);
  } else if (options->has_time) {
    keys.set_deadline(args[1], old, *deadline, events::kExpire);
  } else if (options->persist && old.deadline != 0) {
    keys.set_deadline(args[1], old, 0, events::kPersist);
  }
}

void delifeq(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<StringValue> old = open_string(keys, args[1], reply);
  if (!old) return;
  if (!string_equals(keys, *old, args[2])) return reply.integer(0);
  keys.remove(args[1], *old->header(), events::kDel);
  reply.integer(1);
}

void mget(Keyspace& keys, Args args, ReplyWriter& reply) {
  reply.array(args.size() - 1);
  keys.expect(args.subspan(1));
  for (std::string_view key : args.subspan(1)) {
    // Below kAnySize, all lookups must run, because older members charge a script for each.
    if (reply.incomplete() && keys.feature_level().has_any_size()) return;
    const std::optional<Record> record = keys.find_stored(key);
    if (has_chunks(record)) {
      write_chunked(keys, *record, reply);
      continue;
    }
    const bool string = record && record->header.type == storage::ValueType::kString;
    string ? reply.bulk(record->value) : reply.null();
  }
}

bool check_mset(Args args, ReplyWriter& reply) {
  return check_pairs(args, "mset", reply);
}

void mset(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (!check_mset(args, reply)) return;
  keys.expect(args.subspan(1), 2);
  for (size_t i = 1; i < args.size(); i += 2) {
    put_string(keys, args[i], keys.open_header(args[i]), args[i + 1]);
  }
  reply.ok();
}

bool check_msetnx(Args args, ReplyWriter& reply) {
  return check_pairs(args, "msetnx", reply);
}

void msetnx(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (!check_msetnx(args, reply)) return;
  for (size_t i = 1; i < args.size(); i += 2) {
    if (keys.open_header(args[i])) return reply.integer(0);
  }
  for (size_t i = 1; i < args.size(); i += 2) {
    // A key may be given twice. The second time it already exists.
    put_string(keys, args[i], keys.open_header(args[i]), args[i + 1]);
  }
  reply.integer(1);
}

constexpr CommandSpec kStringBasicRows[] = {
    {.name = "get",
     .arity = 2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .group = "string",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Gives the string at a key",
     .syntax = "key",
     .handler = Read{get}},
    {.name = "set",
     .arity = -3,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kOneKey,
     .key_flags = "RW access update variable_flags",
     .group = "string",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Makes a key hold a string, whatever it held, if a condition is met",
     .syntax = "key value [NX | XX | IFEQ comparison-value | IFNE ifne-value | "
               "IFDEQ ifdeq-digest | IFDNE ifdne-digest] [GET] [EX seconds | PX milliseconds | "
               "EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
     .handler = Write{set, handled_by_set},
     .check = check_set},
    {.name = "setnx",
     .arity = 3,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .key_flags = "OW insert",
     .group = "string",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Makes a key hold a string if there is no such key",
     .syntax = "key value",
     .handler = Write{setnx}},
    {.name = "setex",
     .arity = 4,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kOneKey,
     .key_flags = "OW update",
     .group = "string",
     .since = "2.0.0",
     .complexity = "O(1)",
     .summary = "Makes a key hold a string for some seconds",
     .syntax = "key seconds value",
     .handler = Write{setex<TimeUnit::kSeconds>},
     .check = check_setex<TimeUnit::kSeconds>},
    {.name = "psetex",
     .arity = 4,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kOneKey,
     .key_flags = "OW update",
     .group = "string",
     .since = "2.6.0",
     .complexity = "O(1)",
     .summary = "Makes a key hold a string for some milliseconds",
     .syntax = "key milliseconds value",
     .handler = Write{setex<TimeUnit::kMilliseconds>},
     .check = check_setex<TimeUnit::kMilliseconds>},
    {.name = "getset",
     .arity = 3,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .group = "string",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Makes a key hold a string and gives the one before",
     .syntax = "key value",
     .handler = Write{.run = getset, .returns = returned_string}},
    {.name = "getdel",
     .arity = 2,
     .flags = kFlagWrite | kFlagFast | kFlagPops,
     .keys = kOneKey,
     .key_flags = "RW access delete",
     .group = "string",
     .since = "6.2.0",
     .complexity = "O(1)",
     .summary = "Gives the string at a key and removes the key",
     .syntax = "key",
     .handler = Write{.run = getdel, .returns = returned_string}},
    {.name = "getex",
     .arity = -2,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .group = "string",
     .since = "6.2.0",
     .complexity = "O(1)",
     .summary = "Gives the string at a key and sets or clears the key's time to live",
     .syntax = "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | "
               "PXAT unix-time-milliseconds | PERSIST]",
     .handler = Write{getex, handled_whole_string},
     .check = check_getex},
    {.name = "delifeq",
     .arity = 3,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW access delete",
     .group = "string",
     .since = "7.0.0",
     .complexity = "O(1)",
     .summary = "Removes a key if it holds the string given",
     .syntax = "key value",
     .handler = Write{delifeq}},
    {.name = "mget",
     .arity = -2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kAllKeys,
     .group = "string",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Gives the strings at several keys",
     .syntax = "key [key ...]",
     .tips = "request_policy:multi_shard",
     .handler = Read{mget}},
    {.name = "mset",
     .arity = -3,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, -1, 2},
     .key_flags = "OW update",
     .group = "string",
     .since = "1.0.1",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Makes several keys hold strings, all at once",
     .syntax = "key value [key value ...]",
     .tips = "request_policy:multi_shard response_policy:all_succeeded",
     .handler = Write{mset},
     .check = check_mset},
    {.name = "msetnx",
     .arity = -3,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = {1, -1, 2},
     .key_flags = "OW insert",
     .group = "string",
     .since = "1.0.1",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Makes several keys hold strings, all at once, if none of them exists",
     .syntax = "key value [key value ...]",
     .tips = "request_policy:multi_shard response_policy:agg_min",
     .handler = Write{msetnx},
     .check = check_msetnx},
};

}  // namespace

std::span<const CommandSpec> string_basic_commands() {
  return kStringBasicRows;
}

}  // namespace kvorum::command
