// Fields that expire, as in Redis 7.4 and 8.

#include <algorithm>
#include <vector>

#include "command/handled_value.h"
#include "command/strings/set_options.h"
#include "command/types/arguments.h"
#include "command/types/hash_common.h"

namespace kvorum::command {

namespace {

// What the commands reply for each field.
constexpr int64_t kNoSuchField = -2;
constexpr int64_t kNoDeadline = -1;
constexpr int64_t kRefused = 0;
constexpr int64_t kDone = 1;
constexpr int64_t kRemoved = 2;

constexpr std::string_view kFieldsMissing =
    "ERR Mandatory argument FIELDS is missing or not at the right position";
constexpr std::string_view kFieldsMismatch =
    "ERR The `numfields` parameter must match the number of arguments";
constexpr std::string_view kNoFieldsToSet = "ERR Parameter `numFields` should be greater than 0";
constexpr std::string_view kNoFields = "ERR Number of fields must be a positive integer";

// Parses "FIELDS numfields field [field ...]", where each field has `width` arguments, from
// args[at] to the end. nullopt: an error reply was written.
std::optional<Args> parse_fields(Args args, size_t at, size_t width, std::string_view no_fields,
                                 ReplyWriter& reply) {
  if (at + 2 >= args.size() || !is_word(args[at], "fields")) {
    return refuse_call(kFieldsMissing, reply);
  }
  const std::optional<int64_t> count = parse_integer(args[at + 1]);
  const Args fields = args.subspan(at + 2);
  if (!count || *count <= 0) return refuse_call(no_fields, reply);
  if (fields.size() % width != 0 || static_cast<uint64_t>(*count) != fields.size() / width) {
    return refuse_call(kFieldsMismatch, reply);
  }
  return fields;
}

enum class DeadlineCondition : uint8_t { kAlways, kIfNone, kIfAny, kIfLater, kIfEarlier };

bool allows(DeadlineCondition condition, UnixMillis old, UnixMillis deadline) {
  switch (condition) {
    case DeadlineCondition::kAlways:
      return true;
    case DeadlineCondition::kIfNone:
      return old == 0;
    case DeadlineCondition::kIfAny:
      return old != 0;
    case DeadlineCondition::kIfLater:
      return old != 0 && deadline > old;
    case DeadlineCondition::kIfEarlier:
      return old == 0 || deadline < old;
  }
  return false;
}

constexpr ExpireCommand kHExpireTime{"hexpire", TimeUnit::kSeconds, TimeBase::kNow};
constexpr ExpireCommand kHPExpireTime{"hpexpire", TimeUnit::kMilliseconds, TimeBase::kNow};
constexpr ExpireCommand kHExpireAtTime{"hexpireat", TimeUnit::kSeconds, TimeBase::kEpoch};
constexpr ExpireCommand kHPExpireAtTime{"hpexpireat", TimeUnit::kMilliseconds, TimeBase::kEpoch};

struct FieldExpiry {
  UnixMillis deadline = 0;
  DeadlineCondition condition = DeadlineCondition::kAlways;
  Args fields;
};

// Unlike the time to live of a key, 0 is allowed.
std::optional<UnixMillis> parse_field_deadline(std::string_view text, const ExpireCommand& time,
                                               UnixMillis now, ReplyWriter& reply) {
  const auto number = parse_count(text, "ERR invalid expire time, must be >= 0", reply);
  if (!number) return std::nullopt;
  const auto deadline = time.deadline_of(static_cast<int64_t>(*number), now, reply);
  return deadline ? std::optional(static_cast<UnixMillis>(*deadline)) : std::nullopt;
}

std::optional<FieldExpiry> parse_expiry(Args args, const ExpireCommand& time, UnixMillis now,
                                        ReplyWriter& reply) {
  FieldExpiry expiry;
  const std::optional<UnixMillis> deadline = parse_field_deadline(args[2], time, now, reply);
  if (!deadline) return std::nullopt;
  expiry.deadline = *deadline;
  size_t at = 3;
  constexpr std::pair<std::string_view, DeadlineCondition> kConditions[] = {
      {"nx", DeadlineCondition::kIfNone},
      {"xx", DeadlineCondition::kIfAny},
      {"gt", DeadlineCondition::kIfLater},
      {"lt", DeadlineCondition::kIfEarlier}};
  for (const auto& [word, condition] : kConditions) {
    if (at > 3 || !is_word(args[3], word)) continue;
    expiry.condition = condition;
    ++at;
  }
  const std::optional<Args> fields = parse_fields(args, at, 1, kNoFieldsToSet, reply);
  if (!fields) return std::nullopt;
  expiry.fields = *fields;
  return expiry;
}

int64_t expire_field(Keyspace& keys, HashEdit& hash, std::string_view field,
                     const FieldExpiry& expiry) {
  const std::optional<HashField> old = hash.open(field);
  if (!old) return kNoSuchField;
  if (!allows(expiry.condition, old->deadline, expiry.deadline)) return kRefused;
  if (expiry.deadline <= keys.now()) {
    hash.remove(field);
    return kRemoved;
  }
  hash.set_deadline(field, expiry.deadline, events::kHExpire);
  return kDone;
}

template <const ExpireCommand& time>
void hexpire(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<HashEdit> hash = open_hash(keys, args[1], reply);
  if (!hash) return;
  const std::optional<FieldExpiry> expiry = parse_expiry(args, time, keys.now(), reply);
  if (!expiry) return;
  reply.array(expiry->fields.size());
  for (std::string_view field : expiry->fields) {
    reply.integer(expire_field(keys, *hash, field, *expiry));
  }
  hash->finish();
}

void hpersist(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<HashEdit> hash = open_hash(keys, args[1], reply);
  if (!hash) return;
  const std::optional<Args> fields = parse_fields(args, 2, 1, kNoFields, reply);
  if (!fields) return;
  reply.array(fields->size());
  for (std::string_view field : *fields) {
    const std::optional<HashField> old = hash->open(field);
    const bool expires = old && old->deadline != 0;
    if (expires) hash->set_deadline(field, 0, events::kHPersist);
    reply.integer(expires ? kDone : old ? kNoDeadline : kNoSuchField);
  }
  hash->finish();
}

template <TimeUnit unit, TimeBase base>
void write_times(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Hash> hash = find_hash(keys, args[1], reply);
  if (!hash) return;
  const std::optional<Args> fields = parse_fields(args, 2, 1, kNoFields, reply);
  if (!fields) return;
  reply.array(fields->size());
  for (std::string_view name : *fields) {
    const std::optional<HashField> field = hash->find(name);
    if (!field || field->deadline == 0) {
      reply.integer(field ? kNoDeadline : kNoSuchField);
      continue;
    }
    const UnixMillis time = field->deadline - (base == TimeBase::kNow ? keys.now() : 0);
    const UnixMillis seconds = base == TimeBase::kNow ? (time + 999) / 1000 : time / 1000;
    reply.integer(static_cast<int64_t>(unit == TimeUnit::kSeconds ? seconds : time));
  }
}

// The fields begin at args[4] or later. Taking an option for a field hardly matters.
uint64_t returned_fields(Keyspace& keys, Args args) {
  const auto record = peek_value(keys, args[1], storage::ValueType::kHash);
  if (!record) return 0;
  Hash hash(keys, record->value);
  uint64_t bytes = 0;
  for (std::string_view field : args.subspan(4)) {
    bytes += hash.find(field).value_or(HashField()).value.size();
  }
  return bytes;
}

void hgetdel(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<HashEdit> hash = open_hash(keys, args[1], reply);
  if (!hash) return;
  const std::optional<Args> fields = parse_fields(args, 2, 1, kNoFields, reply);
  if (!fields) return;
  reply.array(fields->size());
  for (std::string_view field : *fields) {
    write_field_value(hash->open(field), reply);
    hash->remove(field);
  }
  hash->finish();
}

// The options of HGETEX and HSETEX, up to FIELDS.
struct FieldOptions {
  SetOptions set;
  std::optional<UnixMillis> deadline;
  size_t fields_at = 0;
};

std::optional<FieldOptions> parse_field_options(Args args, size_t first, SetDialect dialect,
                                                std::string_view command, UnixMillis now,
                                                ReplyWriter& reply) {
  FieldOptions options;
  const auto fields =
      std::ranges::find_if(args.begin() + static_cast<std::ptrdiff_t>(first), args.end(),
                           [](auto arg) { return is_word(arg, "fields"); });
  options.fields_at = static_cast<size_t>(fields - args.begin());
  const std::optional<SetOptions> set =
      parse_set_options(args.first(options.fields_at), first, dialect);
  if (!set || set->get || set->condition != SetCondition::kAlways) {
    return refuse_call(errors::kSyntax, reply);
  }
  options.set = *set;
  if (!set->has_time) return options;
  options.deadline = parse_field_deadline(set->time, {command, set->unit, set->base}, now, reply);
  return options.deadline ? std::optional(options) : std::nullopt;
}

void hgetex(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<HashEdit> hash = open_hash(keys, args[1], reply);
  if (!hash) return;
  const std::optional<FieldOptions> options =
      parse_field_options(args, 2, SetDialect::kGetEx, "hgetex", keys.now(), reply);
  if (!options) return;
  const std::optional<Args> fields = parse_fields(args, options->fields_at, 1, kNoFields, reply);
  if (!fields) return;
  reply.array(fields->size());
  for (std::string_view field : *fields) {
    const std::optional<HashField> old = hash->open(field);
    write_field_value(old, reply);
    if (!old) continue;
    if (options->set.persist && old->deadline != 0) {
      hash->set_deadline(field, 0, events::kHPersist);
    } else if (options->deadline && *options->deadline <= keys.now()) {
      hash->remove(field);
    } else if (options->deadline) {
      hash->set_deadline(field, *options->deadline, events::kHExpire);
    }
  }
  hash->finish();
}

// FNX: none of the fields may exist. FXX: all of them must.
bool all_fit(HashEdit& hash, Args pairs, std::string_view condition) {
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) {
    const bool exists = hash.open(pairs[i]).has_value();
    if (is_word(condition, "fnx") && exists) return false;
    if (is_word(condition, "fxx") && !exists) return false;
  }
  return true;
}

void set_expiring(Keyspace& keys, HashEdit& hash, Args pairs, const FieldOptions& options) {
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) {
    const std::optional<HashField> old = hash.open(pairs[i]);
    const UnixMillis kept = old && options.set.keep_deadline ? old->deadline : 0;
    hash.set(pairs[i], pairs[i + 1], kept);
  }
  if (!options.deadline) return;
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) {
    if (*options.deadline <= keys.now()) {
      hash.remove(pairs[i]);
    } else {
      hash.set_deadline(pairs[i], *options.deadline, events::kHExpire);
    }
  }
}

struct HsetexWords {
  SetCondition key_condition = SetCondition::kAlways;
  std::string_view field_condition;
  std::vector<std::string_view> expiry;  // all other options
  Args fields;                           // from the word FIELDS on
};

// False for a syntax error.
bool sort_hsetex_options(Args options, bool any_order, HsetexWords& words) {
  for (size_t i = 0; i < options.size(); ++i) {
    const std::string_view word = options[i];
    const bool on_fields = is_word(word, "fnx") || is_word(word, "fxx");
    const bool on_key = is_word(word, "nx") || is_word(word, "xx");
    if (on_fields && words.field_condition.empty() && (any_order || i == 0)) {
      words.field_condition = word;
    } else if (on_key && words.key_condition == SetCondition::kAlways && any_order) {
      words.key_condition = condition_named(word);
    } else if (SetOptions time; i + 1 < options.size() && parse_time_option(word, time)) {
      words.expiry.push_back(word);
      words.expiry.push_back(options[++i]);
    } else if (is_word(word, "keepttl")) {
      words.expiry.push_back(word);
    } else {
      return false;
    }
  }
  return true;
}

// Since kRedis8, NX and XX exist, and options may come in any order, even after the fields.
std::optional<HsetexWords> split_hsetex(Args args, FeatureLevel level) {
  const Args rest = args.subspan(2);
  const auto fields = std::ranges::find_if(rest, [](auto arg) { return is_word(arg, "fields"); });
  HsetexWords words;
  words.fields = Args(fields, rest.end());
  if (!sort_hsetex_options(Args(rest.begin(), fields), level.has_redis8(), words)) return {};
  if (!level.has_redis8() || words.fields.size() < 3) return words;
  const auto count = static_cast<size_t>(parse_integer(words.fields[1]).value_or(0));
  if (count == 0 || count > (words.fields.size() - 3) / 2) return words;
  HsetexWords all = words;
  all.fields = words.fields.first(2 + 2 * count);
  return sort_hsetex_options(words.fields.subspan(all.fields.size()), true, all) ? all : words;
}

// A hash does not exist if all of its fields are due.
bool hash_allows(HashEdit& hash, SetCondition condition) {
  if (condition == SetCondition::kAlways) return true;
  bool exists = false;
  hash.for_each_unordered([&exists](std::string_view, const HashField&) {
    exists = true;
    return false;
  });
  return existence_allows(condition, exists);
}

void hsetex(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<HashEdit> hash = open_hash(keys, args[1], reply);
  if (!hash) return;
  const std::optional<HsetexWords> words = split_hsetex(args, keys.feature_level());
  if (!words) return reply.error(errors::kSyntax);
  const std::optional<FieldOptions> options =
      parse_field_options(words->expiry, 0, SetDialect::kSet, "hsetex", keys.now(), reply);
  if (!options) return;
  const std::optional<Args> pairs = parse_fields(words->fields, 0, 2, kNoFields, reply);
  if (!pairs) return;
  const bool set =
      hash_allows(*hash, words->key_condition) &&
      (words->field_condition.empty() || all_fit(*hash, *pairs, words->field_condition));
  if (set) set_expiring(keys, *hash, *pairs, *options);
  hash->finish();
  reply.integer(set ? 1 : 0);
}

constexpr CommandSpec expiry_row(std::string_view name, std::string_view syntax,
                                 void (*run)(Keyspace&, Args, ReplyWriter&)) {
  return {.name = name,
          .arity = -6,
          .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
          .keys = kOneKey,
          .key_flags = "RW update",
          .group = "hash",
          .since = "7.4.0",
          .complexity = "O(N) where N is the number of fields",
          .summary = "Lets fields of a hash expire",
          .syntax = syntax,
          .handler = Write{run},
          .level = kDataTypes};
}

constexpr CommandSpec time_row(std::string_view name, std::string_view summary,
                               void (*run)(Keyspace&, Args, ReplyWriter&)) {
  return {.name = name,
          .arity = -5,
          .flags = kFlagReadOnly | kFlagFast,
          .keys = kOneKey,
          .group = "hash",
          .since = "7.4.0",
          .complexity = "O(N) where N is the number of fields",
          .summary = summary,
          .syntax = "key FIELDS numfields:integer field [field ...]",
          .tips = "nondeterministic_output",
          .handler = Read{run},
          .level = kDataTypes};
}

constexpr CommandSpec kHashExpiryRows[] = {
    expiry_row("hexpire",
               "key seconds [NX | XX | GT | LT] FIELDS numfields:integer field [field ...]",
               hexpire<kHExpireTime>),
    expiry_row("hpexpire",
               "key milliseconds [NX | XX | GT | LT] FIELDS numfields:integer field [field ...]",
               hexpire<kHPExpireTime>),
    expiry_row("hexpireat",
               "key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields:integer field "
               "[field ...]",
               hexpire<kHExpireAtTime>),
    expiry_row("hpexpireat",
               "key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields:integer field "
               "[field ...]",
               hexpire<kHPExpireAtTime>),
    time_row("httl", "Gives the seconds until fields of a hash expire",
             write_times<TimeUnit::kSeconds, TimeBase::kNow>),
    time_row("hpttl", "Gives the milliseconds until fields of a hash expire",
             write_times<TimeUnit::kMilliseconds, TimeBase::kNow>),
    time_row("hexpiretime", "Gives the Unix time in seconds at which fields expire",
             write_times<TimeUnit::kSeconds, TimeBase::kEpoch>),
    time_row("hpexpiretime", "Gives the Unix time in milliseconds at which fields expire",
             write_times<TimeUnit::kMilliseconds, TimeBase::kEpoch>),
    {.name = "hpersist",
     .arity = -5,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "hash",
     .since = "7.4.0",
     .complexity = "O(N) where N is the number of fields",
     .summary = "Lets fields of a hash no longer expire",
     .syntax = "key FIELDS numfields:integer field [field ...]",
     .handler = Write{hpersist},
     .level = kDataTypes},
    {.name = "hgetdel",
     .arity = -5,
     .flags = kFlagWrite | kFlagFast | kFlagPops,
     .keys = kOneKey,
     .key_flags = "RW access delete",
     .group = "hash",
     .since = "8.0.0",
     .complexity = "O(N) where N is the number of fields",
     .summary = "Removes fields from a hash and gives their values",
     .syntax = "key FIELDS numfields:integer field [field ...]",
     .handler = Write{.run = hgetdel, .returns = returned_fields},
     .level = kDataTypes},
    {.name = "hgetex",
     .arity = -5,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .group = "hash",
     .since = "8.0.0",
     .complexity = "O(N) where N is the number of fields",
     .summary = "Gives the values of fields and changes when they expire",
     .syntax = "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
               "unix-time-milliseconds | PERSIST] FIELDS numfields:integer field [field ...]",
     .handler = Write{.run = hgetex, .returns = returned_fields},
     .level = kDataTypes},
    {.name = "hsetex",
     .arity = -6,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "hash",
     .since = "8.0.0",
     .complexity = "O(N) where N is the number of fields",
     .summary = "Sets fields of a hash and when they expire",
     .syntax = "key [NX | XX] [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds "
               "| PXAT unix-time-milliseconds | KEEPTTL] FIELDS numfields:integer field value "
               "[field value ...]",
     .handler = Write{hsetex},
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> hash_expiry_commands() {
  return kHashExpiryRows;
}

}  // namespace kvorum::command
