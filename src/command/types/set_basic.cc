#include <algorithm>

#include "command/families.h"
#include "command/handled_value.h"
#include "command/scan_options.h"
#include "command/types/arguments.h"
#include "command/types/random_count.h"
#include "resp/growing_array.h"
#include "state/collection/bulk_change.h"
#include "state/collection/set.h"

namespace kvorum::command {

using storage::Record;

namespace {

// The set at a key, which is empty if there is no such key. nullopt: an error reply was written.
std::optional<Elements> find_set(Keyspace& keys, std::string_view key, ReplyWriter& reply) {
  const std::optional<Record> record = keys.find_stored(key);
  if (!check_type(record, ValueType::kSet, reply)) return std::nullopt;
  return std::optional<Elements>(std::in_place, keys, record ? record->value : std::string_view(),
                                 Elements::Kind::kSet);
}

std::optional<SetEdit> open_set(Keyspace& keys, std::string_view key, ReplyWriter& reply) {
  const std::optional<Record> record = keys.open_stored(key);
  if (!check_type(record, ValueType::kSet, reply)) return std::nullopt;
  return std::optional<SetEdit>(std::in_place, keys, key, record);
}

void sadd(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<SetEdit> set = open_set(keys, args[1], reply);
  if (!set) return;
  int64_t added = 0;
  for (std::string_view member : args.subspan(2)) added += set->add(member) ? 1 : 0;
  set->finish();
  reply.integer(added);
}

void srem(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<SetEdit> set = open_set(keys, args[1], reply);
  if (!set) return;
  int64_t removed = 0;
  for (std::string_view member : args.subspan(2)) removed += set->remove(member) ? 1 : 0;
  set->finish();
  reply.integer(removed);
}

// As in Redis, the type of the destination does not matter if there is no source.
void smove(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::string_view member = args[3];
  const std::optional<Record> record = keys.open_stored(args[1]);
  if (!record) return reply.integer(0);
  if (!check_type(record, ValueType::kSet, reply)) return;
  SetEdit source(keys, args[1], record);
  if (args[1] == args[2]) return reply.integer(source.members().find(member) ? 1 : 0);
  std::optional<SetEdit> destination = open_set(keys, args[2], reply);
  if (!destination) return;
  const bool moved = source.remove(member);
  source.finish();
  if (moved) destination->add(member);
  destination->finish();
  reply.integer(moved ? 1 : 0);
}

void sismember(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Elements> set = find_set(keys, args[1], reply);
  if (set) reply.integer(set->find(args[2]) ? 1 : 0);
}

void smismember(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Elements> set = find_set(keys, args[1], reply);
  if (!set) return;
  reply.array(args.size() - 2);
  set->expect(args.subspan(2));
  for (std::string_view member : args.subspan(2)) reply.integer(set->find(member) ? 1 : 0);
}

void scard(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<Elements> set = find_set(keys, args[1], reply);
  if (set) reply.integer(static_cast<int64_t>(set->count()));
}

void smembers(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Elements> set = find_set(keys, args[1], reply);
  if (!set || !spend_elements(keys, set->count(), reply)) return;
  reply.set(set->count());
  set->for_each_in_order([&reply](std::string_view member, std::string_view) {
    reply.bulk(member);
    return !reply.incomplete();
  });
}

// What a member adds to a reply besides its bytes.
constexpr uint64_t kMemberReplyBytes = 16;

void spop(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<uint64_t> count = parse_popped(args, reply);
  if (!count) return;
  std::optional<SetEdit> set = open_set(keys, args[1], reply);
  if (!set) return;
  BulkChange change(keys, 1, args[1].size());
  const SetEdit::Chosen chosen =
      set->choose(std::min(*count, keys.size_limits().popped_max), change);
  const uint64_t reply_bytes = chosen.bytes + chosen.count * kMemberReplyBytes;
  if (!change.allowed(reply) || !may_return(keys, reply_bytes, reply, chosen.count)) return;
  if (args.size() > 2) {
    reply.set(chosen.count);
  } else if (chosen.count == 0) {
    reply.null();
  }
  set->pop(chosen, [&reply](std::string_view member) { reply.bulk(member); });
  set->finish();
}

// Judged by one member.
uint64_t returned_by_spop(Keyspace& keys, Args args) {
  const auto record = peek_value(keys, args[1], storage::ValueType::kSet);
  if (!record) return 0;
  Elements set(keys, record->value);
  const int64_t count = args.size() == 2 ? 1 : parse_integer(args[2]).value_or(0);
  const uint64_t most =
      std::min({static_cast<uint64_t>(count), set.count(), keys.size_limits().popped_max});
  uint64_t bytes = 0;
  set.for_each([&](std::string_view member, std::string_view) {
    bytes = std::min<uint64_t>(most * member.size(), kValueBytesMaxDefault);
    return false;
  });
  return bytes;
}

std::optional<int64_t> parse_srandmember(Args args, ReplyWriter& reply) {
  if (args.size() == 2) return 1;
  if (args.size() == 3) return parse_random_count(args[2], reply);
  return refuse_call(errors::kSyntax, reply);
}

void srandmember(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<int64_t> count = parse_srandmember(args, reply);
  if (!count) return;
  std::optional<Elements> set = find_set(keys, args[1], reply);
  if (!set) return;
  const auto write_one = [&] {
    const std::optional<Elements::Element> element = set->random();
    element ? reply.bulk(element->first) : reply.null();
  };
  if (args.size() == 2) return write_one();
  const std::optional<uint64_t> elements = random_elements(keys, *count, set->count(), reply);
  if (!elements) return;
  reply.array(*elements);
  if (*count >= 0) {
    set->sample(*elements, [&reply](std::string_view member, std::string_view) {
      reply.bulk(member);
      return !reply.incomplete();
    });
    return;
  }
  for (uint64_t i = 0; i < *elements && !reply.incomplete(); ++i) write_one();
}

void sscan(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<uint64_t> cursor = parse_cursor(args[2], reply);
  if (!cursor) return;
  std::optional<Elements> set = find_set(keys, args[1], reply);
  if (!set) return;
  const std::optional<ScanOptions> options =
      set->count() == 0 ? ScanOptions()
                        : parse_scan_options(keys, args, 3, ScanOf::kMembers, reply);
  if (!options || !spend_elements(keys, set->scan_size(*cursor, options->count), reply)) return;
  resp::GrowingArray found(reply);
  const uint64_t next =
      set->scan(*cursor, options->count, [&](std::string_view member, std::string_view) {
        return (options->pattern && !options->pattern->matches(member)) || found.add(member);
      });
  found.finish_page(std::to_string(next));
}

constexpr CommandSpec kSetBasicRows[] = {
    {.name = "sadd",
     .arity = -3,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW insert",
     .group = "set",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of members",
     .summary = "Adds members to a set",
     .syntax = "key member [member ...]",
     .handler = Write{sadd},
     .level = kDataTypes},
    {.name = "srem",
     .arity = -3,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW delete",
     .group = "set",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of members",
     .summary = "Removes members from a set, and the key after the last member",
     .syntax = "key member [member ...]",
     .handler = Write{srem},
     .level = kDataTypes},
    {.name = "smove",
     .arity = 4,
     .flags = kFlagWrite | kFlagFast,
     .keys = kTwoKeys,
     .key_flags = "RW access delete@1;RW insert@2",
     .group = "set",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Moves a member from one set to another",
     .syntax = "source destination member",
     .handler = Write{smove},
     .level = kDataTypes},
    {.name = "sismember",
     .arity = 3,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RO",
     .group = "set",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Tells whether a set has a member",
     .syntax = "key member",
     .handler = Read{sismember},
     .level = kDataTypes},
    {.name = "smismember",
     .arity = -3,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .group = "set",
     .since = "6.2.0",
     .complexity = "O(N) where N is the number of members",
     .summary = "Tells which of several members a set has",
     .syntax = "key member [member ...]",
     .handler = Read{smismember},
     .level = kDataTypes},
    {.name = "scard",
     .arity = 2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RO",
     .group = "set",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Gives the number of members of a set",
     .syntax = "key",
     .handler = Read{scard},
     .level = kDataTypes},
    {.name = "smembers",
     .arity = 2,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "set",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of members",
     .summary = "Gives all members of a set",
     .syntax = "key",
     .tips = "nondeterministic_output_order",
     .handler = Read{smembers},
     .level = kDataTypes},
    {.name = "spop",
     .arity = -2,
     .flags = kFlagWrite | kFlagFast | kFlagPops,
     .keys = kOneKey,
     .key_flags = "RW access delete",
     .group = "set",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of members returned",
     .summary = "Removes random members from a set and returns them",
     .syntax = "key [count]",
     .tips = "nondeterministic_output",
     .handler = Write{.run = spop, .handles = handled_by_counted_pop, .returns = returned_by_spop},
     .check = parses<parse_popped>,
     .level = kDataTypes},
    {.name = "srandmember",
     .arity = -2,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "set",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of members returned",
     .summary = "Gives random members of a set",
     .syntax = "key [count]",
     .tips = "nondeterministic_output",
     .handler = Read{srandmember},
     .check = parses<parse_srandmember>,
     .level = kDataTypes},
    {.name = "sscan",
     .arity = -3,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "set",
     .since = "2.8.0",
     .complexity = "O(N) where N is COUNT",
     .summary = "Gives the members of a set page by page",
     .syntax = "key cursor [MATCH pattern] [COUNT count]",
     .tips = "nondeterministic_output",
     .handler = Read{sscan},
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> set_basic_commands() {
  return kSetBasicRows;
}

}  // namespace kvorum::command
