#include <algorithm>

#include "command/types/arguments.h"
#include "command/types/zset_common.h"
#include "state/database.h"

namespace kvorum::command {

void pop_elements(Keyspace& keys, SortedSetEdit& set, const ZPop& pop,
                  const FunctionRef<void(uint64_t elements)>& begin_reply, ReplyWriter& reply) {
  // What the reply contains besides the members.
  constexpr uint64_t kScoreBytesMax = 64;
  const SizeLimits limits = keys.size_limits();
  const bool max = pop.end == ZPopEnd::kMax;
  BulkChange change(keys, kSortedElementRows, kSortedElementBytes + pop.key.size());
  SortedRun popped(max);
  uint64_t reply_bytes = pop.key.size();
  bool too_many = false;
  set.for_each({.reverse = max, .limit = std::min(pop.count, limits.popped_max)},
               [&](std::string_view member, double score) {
                 too_many = !change.count(member) && popped.count() > 0;
                 if (too_many) return false;
                 popped.add(member, score);
                 reply_bytes += member.size() + kScoreBytesMax;
                 return true;
               });
  if (popped.count() == 0) return begin_reply(0);
  if (too_many && !limits.pops_fewer_than_bulk && !change.allowed(reply)) return;
  if (!may_return(keys, reply_bytes, reply, popped.count())) return;
  begin_reply(popped.count());
  // The reply grows with the removal, so it ends early if the write is stopped.
  set.remove(popped, max ? events::kZPopMax : events::kZPopMin, [&](std::string_view sort_key) {
    if (reply.incomplete()) return false;
    if (pop.pairs) reply.array(2);
    reply.bulk(sort_key.substr(kScoreBytes));
    reply.real(score_of(sort_key));
    return true;
  });
  set.finish();
}

namespace {

template <ZPopEnd kEnd>
void zpop(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<uint64_t> count = parse_popped(args, reply);
  if (!count) return;
  std::optional<SortedSetEdit> set = open_sorted_set(keys, args[1], reply);
  if (!set) return;
  const bool pairs = args.size() == 3 && reply.protocol() == resp::Protocol::kResp3;
  const auto begin_reply = [&](uint64_t elements) { reply.array(pairs ? elements : 2 * elements); };
  pop_elements(keys, *set, {args[1], kEnd, *count, pairs}, begin_reply, reply);
}

}  // namespace

bool check_zmpop(Args args, ReplyWriter& reply) {
  return parse_mpop(args, "min", "max", reply).has_value();
}

void zmpop(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<PopFromFirst> call = parse_mpop(args, "min", "max", reply);
  if (!call) return;
  const ZPopEnd end = call->from_back ? ZPopEnd::kMax : ZPopEnd::kMin;
  for (std::string_view key : call->keys) {
    std::optional<SortedSetEdit> set = open_sorted_set(keys, key, reply);
    if (!set) return;
    if (set->count() == 0) continue;
    const auto begin_reply = [&](uint64_t elements) {
      reply.array(2);
      reply.bulk(shown_key(key));
      reply.array(elements);
    };
    return pop_elements(keys, *set, {key, end, call->count, true}, begin_reply, reply);
  }
  reply.null_array();
}

std::optional<HandledValue> handled_by_zmpop(Args args) {
  return handled_by_mpop(args, "min", "max");
}

namespace {

constexpr CommandSpec kZsetPopRows[] = {
    {.name = "zpopmin",
     .arity = -2,
     .flags = kFlagWrite | kFlagFast | kFlagPops,
     .keys = kOneKey,
     .key_flags = "RW access delete",
     .group = "sorted-set",
     .since = "5.0.0",
     .complexity = "O(log(N)) for each element returned, where N is the number of all elements",
     .summary = "Removes the elements with the lowest scores and gives them",
     .syntax = "key [count]",
     .handler = Write{zpop<ZPopEnd::kMin>, handled_by_counted_pop},
     .check = parses<parse_popped>,
     .level = kDataTypes},
    {.name = "zpopmax",
     .arity = -2,
     .flags = kFlagWrite | kFlagFast | kFlagPops,
     .keys = kOneKey,
     .key_flags = "RW access delete",
     .group = "sorted-set",
     .since = "5.0.0",
     .complexity = "O(log(N)) for each element returned, where N is the number of all elements",
     .summary = "Removes the elements with the highest scores and gives them",
     .syntax = "key [count]",
     .handler = Write{zpop<ZPopEnd::kMax>, handled_by_counted_pop},
     .check = parses<parse_popped>,
     .level = kDataTypes},
    {.name = "zmpop",
     .arity = -4,
     .flags = kFlagWrite | kFlagMovableKeys | kFlagPops,
     .key_count_at = 1,
     .key_flags = "RW access delete",
     .group = "sorted-set",
     .since = "7.0.0",
     .complexity = "O(K) for K keys, and O(log(N)) for each element returned",
     .summary = "Removes elements from the first sorted set that has any, and gives them",
     .syntax = "numkeys:integer key [key ...] <MIN | MAX> [COUNT count]",
     .handler = Write{zmpop, handled_by_zmpop},
     .check = check_zmpop,
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> zset_pop_commands() {
  return kZsetPopRows;
}

}  // namespace kvorum::command
