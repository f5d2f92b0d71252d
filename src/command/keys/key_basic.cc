#include <string>

#include "command/families.h"
#include "command/keys/own_rows.h"
#include "state/collection/copy.h"
#include "state/database.h"

namespace kvorum::command {

using storage::KeyHeader;
using storage::Record;

namespace {

// For Write::handles: all of the value at args[1].
std::optional<HandledValue> copied_value(Args args) {
  return HandledValue{.key = args[1], .elements_max = UINT64_MAX};
}

enum class IfTargetExists : uint8_t { kReplace, kRefuse };

// The stored value of a key that exists. Copied as late as possible, because the target may prevent
// the change.
std::string value_of(Keyspace& keys, std::string_view key) {
  const std::optional<Record> record = keys.open_stored(key);
  // If there is no record, the transaction has failed and will be executed again.
  return record ? std::string(record->value) : std::string();
}

// The value keeps its deadline under the new name. A target that is overwritten keeps its place in
// the order of creation, because SCAN must never miss a name that exists all the time.
template <IfTargetExists policy>
void rename_to(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::string_view from = args[1];
  const std::string_view to = args[2];
  const bool refuse = policy == IfTargetExists::kRefuse;
  const std::optional<Record> source = keys.open_stored(from);
  if (!source) return reply.error(errors::kNoSuchKey);
  if (from == to) return refuse ? reply.integer(0) : reply.ok();
  const KeyHeader header = source->header;
  const Keyspace::Old target = keys.open_header(to);
  if (target && refuse) return reply.integer(0);
  const std::string value = value_of(keys, from);
  if (keys.failed()) return;
  keys.announce_new(to);
  keys.remove(from, header, events::kRenameFrom, Keyspace::Value::kMoved);
  keys.put(to, target, value,
           {.type = header.type,
            .deadline = header.deadline,
            .event = events::kRenameTo,
            .announce_new = false});
  refuse ? reply.integer(1) : reply.ok();
}

struct CopyOptions {
  IfTargetExists policy = IfTargetExists::kRefuse;
  std::string target;
};

// nullopt: an error reply was written.
std::optional<CopyOptions> parse_copy(Keyspace& keys, Args args, ReplyWriter& reply) {
  CopyOptions options;
  options.target = args[2];
  for (size_t i = 3; i < args.size(); ++i) {
    if (is_word(args[i], "replace")) {
      options.policy = IfTargetExists::kReplace;
    } else if (is_word(args[i], "db") && i + 1 < args.size()) {
      const std::optional<uint32_t> database = parse_database(keys, args[++i], reply);
      if (!database) return std::nullopt;
      options.target = qualify(*database, shown_key(args[2]));
    } else {
      return refuse_call(errors::kSyntax, reply);
    }
  }
  if (args[1] == options.target) return refuse_call(errors::kSameObject, reply);
  return options;
}

void del(Keyspace& keys, Args args, ReplyWriter& reply) {
  int64_t removed = 0;
  for (std::string_view key : args.subspan(1)) {
    const std::optional<KeyHeader> header = keys.open_header(key);
    if (!header) continue;
    keys.remove(key, *header, events::kDel);
    ++removed;
  }
  reply.integer(removed);
}

void exists(Keyspace& keys, Args args, ReplyWriter& reply) {
  int64_t found = 0;
  for (std::string_view key : args.subspan(1)) found += keys.find_header(key) ? 1 : 0;
  reply.integer(found);
}

// As in Redis, it counts as a use even after CLIENT NO-TOUCH.
void touch_keys(Keyspace& keys, Args args, ReplyWriter& reply) {
  int64_t found = 0;
  for (std::string_view key : args.subspan(1)) {
    if (!keys.find_header(key)) continue;
    keys.touch(key);
    ++found;
  }
  reply.integer(found);
}

void type(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<KeyHeader> header = keys.find_header(args[1]);
  reply.simple(header ? type_name(header->type) : "none");
}

// As in Redis, due keys count until they are removed.
void dbsize(Keyspace& keys, Args, ReplyWriter& reply) {
  reply.integer(static_cast<int64_t>(keys.keys().counts(keys.database()).keys));
}

// Older versions refuse another database when they execute the command.
FeatureLevel copy_level(Args args) {
  for (size_t i = 3; i + 1 < args.size(); ++i) {
    const int64_t database = is_word(args[i], "db") ? parse_integer(args[i + 1]).value_or(0) : 0;
    if (database > 0 && database < int64_t{kLowDatabases}) return kDataTypes;
  }
  return {};
}

void copy(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<CopyOptions> options = parse_copy(keys, args, reply);
  if (!options) return;
  const std::optional<Record> source = keys.open_stored(args[1], Keyspace::Miss::kTold);
  if (!source) return reply.integer(0);
  const KeyHeader header = source->header;
  const std::string& to = options->target;
  const Keyspace::Old target = keys.open_header(to);
  if (target && options->policy == IfTargetExists::kRefuse) return reply.integer(0);
  std::optional<std::string> value = value_of(keys, args[1]);
  if (keys.failed()) return;
  if (header.type == storage::kChunkedString) {
    value = keys.copy_chunks(*value);
  } else if (header.type != ValueType::kString) {
    value = copy_collection(keys, *value, reply);
  }
  if (!value) return;
  keys.announce_new(to);
  keys.put(to, target, *value,
           {.type = header.type,
            .deadline = header.deadline,
            .event = events::kCopyTo,
            .announce_new = false});
  reply.integer(1);
}

void move(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<uint32_t> database = parse_database(keys, args[2], reply);
  if (!database) return;
  if (*database == split_key(args[1]).database) return reply.error(errors::kSameObject);
  const std::string to = qualify(*database, shown_key(args[1]));
  const std::optional<Record> source = keys.open_stored(args[1]);
  if (!source || keys.open_header(to)) return reply.integer(0);
  const KeyHeader header = source->header;
  const std::string value = value_of(keys, args[1]);
  if (keys.failed()) return;
  keys.remove(args[1], header, events::kMoveFrom, Keyspace::Value::kMoved);
  keys.put(to, std::nullopt, value,
           {.type = header.type, .deadline = header.deadline, .event = events::kMoveTo});
  reply.integer(1);
}

bool check_swapdb(Args args, ReplyWriter& reply) {
  constexpr std::string_view kInvalid[] = {"ERR invalid first DB index",
                                           "ERR invalid second DB index"};
  for (size_t i = 0; i < 2; ++i) {
    const std::optional<int64_t> number = parse_integer(args[i + 1]);
    if (number && *number == static_cast<int32_t>(*number)) continue;
    return fail_parsing(kInvalid[i], reply);
  }
  return true;
}

void swapdb(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (!check_swapdb(args, reply)) return;
  const std::optional<uint32_t> first = parse_database(keys, args[1], reply);
  const std::optional<uint32_t> second =
      first ? parse_database(keys, args[2], reply) : std::nullopt;
  if (!second) return;
  if (*first != *second) keys.swap(*first, *second);
  reply.ok();
}

bool check_flush(Args args, ReplyWriter& reply) {
  const bool known = args.size() == 1 ||
                     (args.size() == 2 && (is_word(args[1], "async") || is_word(args[1], "sync")));
  if (!known) reply.error(errors::kSyntax);
  return known;
}

void flushall(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (!check_flush(args, reply)) return;
  flush_except_own_keys(keys, [&keys] { keys.clear(); });
  reply.ok();
}

void flushdb(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (!check_flush(args, reply)) return;
  const auto flush = [&keys] { keys.clear(keys.database()); };
  keys.database() == 0 ? flush_except_own_keys(keys, flush) : flush();
  reply.ok();
}

constexpr CommandSpec kKeyBasicRows[] = {
    {.name = "del",
     .arity = -2,
     .flags = kFlagWrite,
     .keys = kAllKeys,
     .key_flags = "RM delete",
     .group = "generic",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Removes keys",
     .syntax = "key [key ...]",
     .tips = "request_policy:multi_shard response_policy:agg_sum",
     .handler = Write{del}},
    {.name = "unlink",
     .arity = -2,
     .flags = kFlagWrite | kFlagFast,
     .keys = kAllKeys,
     .key_flags = "RM delete",
     .group = "generic",
     .since = "4.0.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Removes keys",
     .syntax = "key [key ...]",
     .tips = "request_policy:multi_shard response_policy:agg_sum",
     .handler = Write{del}},
    {.name = "exists",
     .arity = -2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kAllKeys,
     .key_flags = "RO",
     .group = "generic",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Counts which of the keys exist",
     .syntax = "key [key ...]",
     .tips = "request_policy:multi_shard response_policy:agg_sum",
     .handler = Read{exists}},
    {.name = "touch",
     .arity = -2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kAllKeys,
     .key_flags = "RO",
     .group = "generic",
     .since = "3.2.1",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Counts which of the keys exist, and marks them as used",
     .syntax = "key [key ...]",
     .tips = "request_policy:multi_shard response_policy:agg_sum",
     .handler = Read{touch_keys}},
    {.name = "type",
     .arity = 2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RO",
     .group = "generic",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Gives the type of the value at a key",
     .syntax = "key",
     .handler = Read{type}},
    {.name = "dbsize",
     .arity = 1,
     .flags = kFlagReadOnly | kFlagFast,
     .group = "server",
     .categories = "@keyspace",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Gives the number of keys",
     .tips = "request_policy:all_shards response_policy:agg_sum",
     .handler = Read{dbsize},
     .role = Role::kCountsKeys},
    {.name = "rename",
     .arity = 3,
     .flags = kFlagWrite | kFlagMovesValues,
     .keys = kTwoKeys,
     .key_flags = "RW access delete@1;OW update@2",
     .group = "generic",
     .since = "1.0.0",
     .complexity = "O(N) where N is the length of the value",
     .summary = "Gives a key another name, replacing what has it",
     .syntax = "key newkey",
     .handler = Write{rename_to<IfTargetExists::kReplace>, handled_value}},
    {.name = "renamenx",
     .arity = 3,
     .flags = kFlagWrite | kFlagFast | kFlagMovesValues,
     .keys = kTwoKeys,
     .key_flags = "RW access delete@1;OW insert@2",
     .group = "generic",
     .since = "1.0.0",
     .complexity = "O(N) where N is the length of the value",
     .summary = "Gives a key another name that no key has",
     .syntax = "key newkey",
     .handler = Write{rename_to<IfTargetExists::kRefuse>, handled_value}},
    {.name = "copy",
     .arity = -3,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kTwoKeys,
     .key_flags = "RO access@1;OW update@2",
     .group = "generic",
     .since = "6.2.0",
     .complexity = "O(N) where N is the length of the value",
     .summary = "Copies the value and time to live of a key to another one",
     .syntax = "source destination [DB destination-db] [REPLACE]",
     .handler = Write{copy, copied_value},
     .level_for = copy_level},
    {.name = "move",
     .arity = 3,
     .flags = kFlagWrite | kFlagFast | kFlagMovesValues,
     .keys = kOneKey,
     .group = "generic",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Moves a key to another database",
     .syntax = "key db:integer",
     .handler = Write{move},
     .level = kDataTypes},
    {.name = "swapdb",
     .arity = 3,
     .flags = kFlagWrite | kFlagFast | kFlagMovesValues,
     .group = "server",
     .categories = "@keyspace @dangerous",
     .since = "4.0.0",
     .complexity = "O(N) where N is the number of keys in both databases",
     .summary = "Exchanges the keys of two databases",
     .syntax = "index1:integer index2:integer",
     .handler = Write{swapdb},
     .check = check_swapdb,
     .level = kDataTypes},
    {.name = "flushdb",
     .arity = -1,
     .flags = kFlagWrite,
     .group = "server",
     .categories = "@keyspace @dangerous",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Removes every key of the selected database",
     .syntax = "[ASYNC | SYNC]",
     .tips = "request_policy:all_shards response_policy:all_succeeded",
     .handler = Write{flushdb},
     .check = check_flush},
    {.name = "flushall",
     .arity = -1,
     .flags = kFlagWrite,
     .group = "server",
     .categories = "@keyspace @dangerous",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of keys",
     .summary = "Removes every key",
     .syntax = "[ASYNC | SYNC]",
     .tips = "request_policy:all_shards response_policy:all_succeeded",
     .handler = Write{flushall},
     .check = check_flush},
};

}  // namespace

std::span<const CommandSpec> key_basic_commands() {
  return kKeyBasicRows;
}

}  // namespace kvorum::command
