#include <fmt/format.h>

#include "command/real.h"
#include "command/scan_options.h"
#include "command/types/arguments.h"
#include "command/types/hash_common.h"
#include "command/types/random_count.h"
#include "resp/growing_array.h"

namespace kvorum::command {

using storage::Record;

std::optional<Hash> find_hash(Keyspace& keys, std::string_view key, ReplyWriter& reply) {
  const std::optional<Record> record = keys.find_stored(key);
  if (!check_type(record, ValueType::kHash, reply)) return std::nullopt;
  return std::optional<Hash>(std::in_place, keys, record ? record->value : std::string_view());
}

std::optional<HashEdit> open_hash(Keyspace& keys, std::string_view key, ReplyWriter& reply) {
  const std::optional<Record> record = keys.open_stored(key);
  if (!check_type(record, ValueType::kHash, reply)) return std::nullopt;
  return std::optional<HashEdit>(std::in_place, keys, key, record);
}

void write_field_value(const std::optional<HashField>& field, ReplyWriter& reply) {
  field ? reply.bulk(field->value) : reply.null();
}

namespace {

constexpr std::string_view kHashNotInteger = "ERR hash value is not an integer";
constexpr std::string_view kHashNotFloat = "ERR hash value is not a float";

bool check_fields(Args args, std::string_view name, ReplyWriter& reply) {
  if (args.size() % 2 == 0) return true;
  write_wrong_arity(name, reply);
  return false;
}

bool check_hset(Args args, ReplyWriter& reply) {
  return check_fields(args, "hset", reply);
}

bool check_hmset(Args args, ReplyWriter& reply) {
  return check_fields(args, "hmset", reply);
}

// Returns how many fields are new; nullopt: an error reply was written.
std::optional<int64_t> set_fields(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<HashEdit> hash = open_hash(keys, args[1], reply);
  if (!hash) return std::nullopt;
  int64_t added = 0;
  hash->expect(args.subspan(2), 2);
  for (size_t i = 2; i + 1 < args.size(); i += 2) added += hash->set(args[i], args[i + 1]) ? 1 : 0;
  hash->finish();
  return added;
}

void hset(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (!check_hset(args, reply)) return;
  const std::optional<int64_t> added = set_fields(keys, args, reply);
  if (added) reply.integer(*added);
}

void hmset(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (check_hmset(args, reply) && set_fields(keys, args, reply)) reply.ok();
}

void hsetnx(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<HashEdit> hash = open_hash(keys, args[1], reply);
  if (!hash) return;
  const bool absent = !hash->open(args[2]);
  if (absent) hash->set(args[2], args[3]);
  hash->finish();
  reply.integer(absent ? 1 : 0);
}

void hget(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Hash> hash = find_hash(keys, args[1], reply);
  if (hash) write_field_value(hash->find(args[2]), reply);
}

void hmget(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Hash> hash = find_hash(keys, args[1], reply);
  if (!hash) return;
  reply.array(args.size() - 2);
  hash->expect(args.subspan(2));
  for (std::string_view field : args.subspan(2)) write_field_value(hash->find(field), reply);
}

void hexists(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Hash> hash = find_hash(keys, args[1], reply);
  if (hash) reply.integer(hash->find(args[2]) ? 1 : 0);
}

void hlen(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Hash> hash = find_hash(keys, args[1], reply);
  if (hash) reply.integer(static_cast<int64_t>(hash->count()));
}

void hstrlen(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Hash> hash = find_hash(keys, args[1], reply);
  if (!hash) return;
  const std::optional<HashField> field = hash->find(args[2]);
  reply.integer(field ? static_cast<int64_t>(field->value.size()) : 0);
}

void hdel(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<HashEdit> hash = open_hash(keys, args[1], reply);
  if (!hash) return;
  int64_t removed = 0;
  for (std::string_view field : args.subspan(2)) removed += hash->remove(field) ? 1 : 0;
  hash->finish();
  reply.integer(removed);
}

enum class HashPart : uint8_t { kFields, kValues, kBoth };

template <HashPart part>
void write_hash(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Hash> hash = find_hash(keys, args[1], reply);
  if (!hash) return;
  if (!spend_elements(keys, hash->count(), reply)) return;
  const uint64_t count = hash->live_count();
  part == HashPart::kBoth ? reply.map(count) : reply.array(count);
  hash->for_each([&](std::string_view field, const HashField& found) {
    if (part != HashPart::kValues) reply.bulk(field);
    if (part != HashPart::kFields) reply.bulk(found.value);
    return true;
  });
}

void hincrby(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<int64_t> increment = parse_integer(args[3], reply);
  if (!increment) return;
  std::optional<HashEdit> hash = open_hash(keys, args[1], reply);
  if (!hash) return;
  const std::optional<HashField> old = hash->open(args[2]);
  const std::optional<int64_t> value = old ? parse_integer(old->value) : 0;
  int64_t sum = 0;
  if (!value) {
    reply.error(kHashNotInteger);
  } else if (__builtin_add_overflow(*value, *increment, &sum)) {
    reply.error("ERR increment or decrement would overflow");
  } else {
    const fmt::format_int text(sum);
    hash->set(args[2], {text.data(), text.size()}, old ? old->deadline : 0, events::kHIncrBy);
    reply.integer(sum);
  }
  hash->finish();
}

bool check_hincrbyfloat(Args args, ReplyWriter& reply) {
  const std::optional<Real> increment = parse_real(args[3]);
  if (increment && !increment->infinite) return true;
  return fail_parsing(increment ? "ERR value is NaN or Infinity" : errors::kNotFloat, reply);
}

void hincrbyfloat(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (!check_hincrbyfloat(args, reply)) return;
  std::optional<HashEdit> hash = open_hash(keys, args[1], reply);
  if (!hash) return;
  const std::optional<HashField> old = hash->open(args[2]);
  const std::optional<Real> value = parse_real(old ? old->value : "0");
  const std::optional<Real> sum = value ? add(*value, *parse_real(args[3])) : std::nullopt;
  if (!value) {
    reply.error(kHashNotFloat);
  } else if (!sum) {
    reply.error("ERR increment would produce NaN or Infinity");
  } else {
    const std::string text = format_real(*sum);
    hash->set(args[2], text, old ? old->deadline : 0, events::kHIncrByFloat);
    reply.bulk(text);
  }
  hash->finish();
}

bool check_hrandfield(Args args, ReplyWriter& reply) {
  return args.size() < 3 || parse_random_options(args, "withvalues", reply).has_value();
}

// False: the reply has become too long.
bool write_random_field(std::string_view name, std::string_view value, bool with_values,
                        ReplyWriter& reply) {
  if (with_values && reply.protocol() == resp::Protocol::kResp3) reply.array(2);
  reply.bulk(name);
  if (with_values) reply.bulk(value);
  return !reply.incomplete();
}

void hrandfield(Keyspace& keys, Args args, ReplyWriter& reply) {
  RandomOptions wanted;
  if (args.size() > 2) {
    const std::optional<RandomOptions> parsed = parse_random_options(args, "withvalues", reply);
    if (!parsed) return;
    wanted = *parsed;
  }
  std::optional<Hash> hash = find_hash(keys, args[1], reply);
  if (!hash) return;
  if (args.size() == 2) {
    const std::optional<Hash::Field> field = hash->random();
    return field ? reply.bulk(field->first) : reply.null();
  }
  const bool flat = reply.protocol() == resp::Protocol::kResp2;
  const uint64_t strings = wanted.with_values && flat ? 2 : 1;
  const std::optional<uint64_t> count =
      random_elements(keys, wanted.count, hash->live_count(), reply);
  if (!count) return;
  reply.array(*count * strings);
  if (wanted.count >= 0) {
    return hash->sample(*count, [&](std::string_view name, std::string_view value) {
      // A script is charged for the whole sample.
      return write_random_field(name, value, wanted.with_values, reply) || keys.in_write();
    });
  }
  for (uint64_t i = 0; i < *count && !reply.incomplete(); ++i) {
    const auto [name, value] = hash->random().value_or(Hash::Field());
    write_random_field(name, value, wanted.with_values, reply);
  }
}

void hscan(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<uint64_t> cursor = parse_cursor(args[2], reply);
  if (!cursor) return;
  std::optional<Hash> hash = find_hash(keys, args[1], reply);
  if (!hash) return;
  const std::optional<ScanOptions> options =
      hash->count() == 0 ? ScanOptions()
                         : parse_scan_options(keys, args, 3, ScanOf::kFields, reply);
  if (!options || !spend_elements(keys, hash->scan_size(*cursor, options->count), reply)) return;
  resp::GrowingArray found(reply);
  const uint64_t next =
      hash->scan(*cursor, options->count, [&](std::string_view field, const HashField& value) {
        if (options->pattern && !options->pattern->matches(field)) return true;
        return found.add(field) && (options->no_values || found.add(value.value));
      });
  found.finish_page(std::to_string(next));
}

constexpr CommandSpec kHashBasicRows[] = {
    {.name = "hset",
     .arity = -4,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "hash",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of fields",
     .summary = "Sets fields of a hash",
     .syntax = "key field value [field value ...]",
     .handler = Write{hset},
     .check = check_hset,
     .level = kDataTypes},
    {.name = "hmset",
     .arity = -4,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "hash",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of fields",
     .summary = "Sets fields of a hash, and always answers OK",
     .syntax = "key field value [field value ...]",
     .handler = Write{hmset},
     .check = check_hmset,
     .level = kDataTypes},
    {.name = "hsetnx",
     .arity = 4,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW insert",
     .group = "hash",
     .since = "2.0.0",
     .complexity = "O(1)",
     .summary = "Sets a field of a hash unless it exists",
     .syntax = "key field value",
     .handler = Write{hsetnx},
     .level = kDataTypes},
    {.name = "hget",
     .arity = 3,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .group = "hash",
     .since = "2.0.0",
     .complexity = "O(1)",
     .summary = "Gives the value of a field of a hash",
     .syntax = "key field",
     .handler = Read{hget},
     .level = kDataTypes},
    {.name = "hmget",
     .arity = -3,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .group = "hash",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of fields",
     .summary = "Gives the values of fields of a hash",
     .syntax = "key field [field ...]",
     .handler = Read{hmget},
     .level = kDataTypes},
    {.name = "hexists",
     .arity = 3,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RO",
     .group = "hash",
     .since = "2.0.0",
     .complexity = "O(1)",
     .summary = "Tells whether a hash has a field",
     .syntax = "key field",
     .handler = Read{hexists},
     .level = kDataTypes},
    {.name = "hlen",
     .arity = 2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RO",
     .group = "hash",
     .since = "2.0.0",
     .complexity = "O(1)",
     .summary = "Gives the number of fields of a hash",
     .syntax = "key",
     .handler = Read{hlen},
     .level = kDataTypes},
    {.name = "hstrlen",
     .arity = 3,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RO",
     .group = "hash",
     .since = "3.2.0",
     .complexity = "O(1)",
     .summary = "Gives the length of the value of a field",
     .syntax = "key field",
     .handler = Read{hstrlen},
     .level = kDataTypes},
    {.name = "hdel",
     .arity = -3,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW delete",
     .group = "hash",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of fields",
     .summary = "Removes fields from a hash, and the key after the last field",
     .syntax = "key field [field ...]",
     .handler = Write{hdel},
     .level = kDataTypes},
    {.name = "hgetall",
     .arity = 2,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "hash",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of fields",
     .summary = "Gives every field of a hash with its value",
     .syntax = "key",
     .tips = "nondeterministic_output_order",
     .handler = Read{write_hash<HashPart::kBoth>},
     .level = kDataTypes},
    {.name = "hkeys",
     .arity = 2,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "hash",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of fields",
     .summary = "Gives the names of all fields of a hash",
     .syntax = "key",
     .tips = "nondeterministic_output_order",
     .handler = Read{write_hash<HashPart::kFields>},
     .level = kDataTypes},
    {.name = "hvals",
     .arity = 2,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "hash",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of fields",
     .summary = "Gives the values of all fields of a hash",
     .syntax = "key",
     .tips = "nondeterministic_output_order",
     .handler = Read{write_hash<HashPart::kValues>},
     .level = kDataTypes},
    {.name = "hincrby",
     .arity = 4,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .group = "hash",
     .since = "2.0.0",
     .complexity = "O(1)",
     .summary = "Adds to the integer in a field, which is 0 before it exists",
     .syntax = "key field increment",
     .handler = Write{hincrby},
     .check = check_integer<3>,
     .level = kDataTypes},
    {.name = "hincrbyfloat",
     .arity = 4,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .group = "hash",
     .since = "2.6.0",
     .complexity = "O(1)",
     .summary = "Adds to the number in a field, which is 0 before it exists",
     .syntax = "key field increment:double",
     .handler = Write{hincrbyfloat},
     .check = check_hincrbyfloat,
     .level = kDataTypes},
    {.name = "hrandfield",
     .arity = -2,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "hash",
     .since = "6.2.0",
     .complexity = "O(N) where N is the number of fields returned",
     .summary = "Gives random fields of a hash",
     .syntax = "key [count [WITHVALUES]]",
     .tips = "nondeterministic_output",
     .handler = Read{hrandfield},
     .check = check_hrandfield,
     .level = kDataTypes},
    {.name = "hscan",
     .arity = -3,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "hash",
     .since = "2.8.0",
     .complexity = "O(N) where N is COUNT",
     .summary = "Gives the fields of a hash page by page",
     .syntax = "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
     .tips = "nondeterministic_output",
     .handler = Read{hscan},
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> hash_basic_commands() {
  return kHashBasicRows;
}

}  // namespace kvorum::command
