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

// A count of at least `min`. nullopt: the error was written.
std::optional<uint64_t> parse_zpop_count(std::string_view text, int64_t min, std::string_view error,
                                         ReplyWriter& reply) {
  const std::optional<int64_t> count = parse_integer(text);
  if (count && *count >= min) return static_cast<uint64_t>(*count);
  reply.error(error);
  return std::nullopt;
}

std::optional<uint64_t> parse_zpop(Args args, ReplyWriter& reply) {
  if (args.size() == 2) return 1;
  if (args.size() == 3) {
    return parse_zpop_count(args[2], 0, "ERR value is out of range, must be positive", reply);
  }
  reply.error(errors::kSyntax);
  return std::nullopt;
}

template <ZPopEnd kEnd>
void zpop(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<uint64_t> count = parse_zpop(args, reply);
  if (!count) return;
  std::optional<SortedSetEdit> set = open_sorted_set(keys, args[1], reply);
  if (!set) return;
  const bool pairs = args.size() == 3 && reply.protocol() == resp::Protocol::kResp3;
  const auto begin_reply = [&](uint64_t elements) { reply.array(pairs ? elements : 2 * elements); };
  pop_elements(keys, *set, {args[1], kEnd, *count, pairs}, begin_reply, reply);
}

std::optional<HandledValue> handled_by_zpop(Args args) {
  if (args.size() != 3) return std::nullopt;
  const int64_t count = parse_integer(args[2]).value_or(0);
  return HandledValue{.key = args[1],
                      .elements_max = static_cast<uint64_t>(std::max<int64_t>(0, count))};
}

struct ZMPopCall {
  Args keys;
  ZPopEnd end = ZPopEnd::kMin;
  uint64_t count = 1;
};

std::optional<ZMPopCall> parse_zmpop(Args args, ReplyWriter& reply) {
  const std::optional<uint64_t> key_count =
      parse_zpop_count(args[1], 1, "ERR numkeys should be greater than 0", reply);
  if (!key_count) return std::nullopt;
  const Args rest = args.subspan(2);
  const Args options = rest.subspan(std::min<uint64_t>(*key_count, rest.size()));
  const bool min = !options.empty() && is_word(options[0], "min");
  const bool max = !options.empty() && is_word(options[0], "max");
  const bool with_count = options.size() > 2 && is_word(options[1], "count");
  std::optional<uint64_t> count = 1;
  if (with_count && (min || max)) {
    count = parse_zpop_count(options[2], 1, "ERR count should be greater than 0", reply);
    if (!count) return std::nullopt;
  }
  if ((!min && !max) || options.size() != (with_count ? 3 : 1)) {
    reply.error(errors::kSyntax);
    return std::nullopt;
  }
  return ZMPopCall{rest.first(*key_count), max ? ZPopEnd::kMax : ZPopEnd::kMin, *count};
}

}  // namespace

bool check_zmpop(Args args, ReplyWriter& reply) {
  return parse_zmpop(args, reply).has_value();
}

void zmpop(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<ZMPopCall> call = parse_zmpop(args, reply);
  if (!call) return;
  for (std::string_view key : call->keys) {
    std::optional<SortedSetEdit> set = open_sorted_set(keys, key, reply);
    if (!set) return;
    if (set->count() == 0) continue;
    const auto begin_reply = [&](uint64_t elements) {
      reply.array(2);
      reply.bulk(shown_key(key));
      reply.array(elements);
    };
    return pop_elements(keys, *set, {key, call->end, call->count, true}, begin_reply, reply);
  }
  reply.null_array();
}

std::optional<HandledValue> handled_by_zmpop(Args args) {
  std::string ignored;
  ReplyWriter reply(ignored, resp::Protocol::kResp2);
  const std::optional<ZMPopCall> call = parse_zmpop(args, reply);
  if (!call) return std::nullopt;
  return HandledValue{
      .key = call->keys[0], .elements_max = call->count, .more_keys = call->keys.subspan(1)};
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
     .handler = Write{zpop<ZPopEnd::kMin>, handled_by_zpop},
     .check = parses<parse_zpop>,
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
     .handler = Write{zpop<ZPopEnd::kMax>, handled_by_zpop},
     .check = parses<parse_zpop>,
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
