// Commands that wait until a sorted set has an element.
#include "command/types/blocking_common.h"
#include "command/types/zset_common.h"
#include "state/database.h"

namespace kvorum::command {
namespace {

uint64_t scored_elements_at(Keyspace& keys, Args, std::string_view key) {
  const std::optional<storage::Record> record = keys.find_stored(key, Keyspace::Miss::kQuiet);
  const bool is_sorted_set = record && record->header.type == ValueType::kZset;
  return is_sorted_set ? SortedSet(keys, record->value).count() : 0;
}

constexpr Blocking kWaitsToZPop = waits_to_pop(scored_elements_at);
constexpr Blocking kWaitsToZMPop = waits_to_mpop(scored_elements_at);

template <ZPopEnd kEnd>
void bzpop(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (!check_last_timeout(args, reply)) return;
  for (std::string_view key : args.subspan(1, args.size() - 2)) {
    std::optional<SortedSetEdit> set = open_sorted_set(keys, key, reply);
    if (!set) return;
    if (set->count() == 0) continue;
    const auto begin_reply = [&](uint64_t) {
      reply.array(3);
      reply.bulk(shown_key(key));
    };
    return pop_elements(keys, *set, {.key = key, .end = kEnd}, begin_reply, reply);
  }
  reply.null_array();
}

bool check_bzmpop(Args args, ReplyWriter& reply) {
  return check_zmpop(args.subspan(1), reply) && parse_timeout(args[1], reply);
}

void bzmpop(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (check_bzmpop(args, reply)) zmpop(keys, args.subspan(1), reply);
}

std::optional<HandledValue> handled_by_bzmpop(Args args) {
  return handled_by_zmpop(args.subspan(1));
}

template <ZPopEnd kEnd>
constexpr CommandSpec bzpop_row(std::string_view name, std::string_view summary) {
  return {.name = name,
          .arity = -3,
          .flags = kFlagWrite | kFlagNoScript | kFlagBlocking | kFlagFast | kFlagPops,
          .keys = {1, -2, 1},
          .key_flags = "RW access delete",
          .group = "sorted-set",
          .since = "5.0.0",
          .complexity = "O(K+log(N)) for K keys, where N is the number of elements",
          .summary = summary,
          .syntax = "key [key ...] timeout:double",
          .handler = Write{bzpop<kEnd>, handled_by_pop, &kWaitsToZPop},
          .check = check_last_timeout,
          .level = kDataTypes};
}

constexpr CommandSpec kZsetBlockingRows[] = {
    bzpop_row<ZPopEnd::kMin>(
        "bzpopmin", "Removes the element with the lowest score and gives it, once there is one"),
    bzpop_row<ZPopEnd::kMax>(
        "bzpopmax", "Removes the element with the highest score and gives it, once there is one"),
    {.name = "bzmpop",
     .arity = -5,
     .flags = kFlagWrite | kFlagBlocking | kFlagMovableKeys | kFlagPops,
     .key_count_at = 2,
     .key_flags = "RW access delete",
     .group = "sorted-set",
     .since = "7.0.0",
     .complexity = "O(K) for K keys, and O(log(N)) for each element returned",
     .summary = "Removes elements from the first sorted set that has any, once there is one",
     .syntax = "timeout:double numkeys:integer key [key ...] <MIN | MAX> [COUNT count]",
     .handler = Write{bzmpop, handled_by_bzmpop, &kWaitsToZMPop},
     .check = check_bzmpop,
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> zset_blocking_commands() {
  return kZsetBlockingRows;
}

}  // namespace kvorum::command
