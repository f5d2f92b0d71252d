#include <algorithm>

#include "command/scan_options.h"
#include "command/types/arguments.h"
#include "command/types/random_count.h"
#include "command/types/zset_common.h"
#include "resp/real_text.h"

namespace kvorum::command {
namespace {

struct ZAddCall {
  AddOptions options;
  std::vector<ScoredMember> elements;
};

bool take_zadd_option(std::string_view word, AddOptions& options) {
  constexpr std::pair<std::string_view, bool AddOptions::*> kOptions[] = {
      {"nx", &AddOptions::only_new},      {"xx", &AddOptions::only_old},
      {"gt", &AddOptions::only_greater},  {"lt", &AddOptions::only_less},
      {"ch", &AddOptions::count_changes}, {"incr", &AddOptions::increment}};
  for (const auto& [name, option] : kOptions) {
    if (!is_word(word, name)) continue;
    options.*option = true;
    return true;
  }
  return false;
}

// Returns the scores and members that follow the options.
Args take_zadd_options(Args args, AddOptions& options) {
  size_t first = 2;
  while (first < args.size() && take_zadd_option(args[first], options)) ++first;
  return args.subspan(first);
}

// Why the options of a call can't be combined; empty if they can.
std::string_view zadd_conflict(const AddOptions& options, size_t elements) {
  if (options.only_new && options.only_old) {
    return "ERR XX and NX options at the same time are not compatible";
  }
  if (int{options.only_new} + int{options.only_greater} + int{options.only_less} > 1) {
    return "ERR GT, LT, and/or NX options at the same time are not compatible";
  }
  if (options.increment && elements > 1) {
    return "ERR INCR option supports a single increment-element pair";
  }
  return {};
}

// As in Redis, ZINCRBY accepts the options too. nullopt: an error reply was written.
std::optional<ZAddCall> parse_zadd(Args args, bool increment, ReplyWriter& reply) {
  ZAddCall call;
  call.options.increment = increment;
  const Args pairs = take_zadd_options(args, call.options);
  if (pairs.empty() || pairs.size() % 2 != 0) return refuse_call(errors::kSyntax, reply);
  const std::string_view conflict = zadd_conflict(call.options, pairs.size() / 2);
  if (!conflict.empty()) return refuse_call(conflict, reply);
  call.elements.reserve(pairs.size() / 2);
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const std::optional<double> score = parse_double(pairs[i], reply);
    if (!score) return std::nullopt;
    call.elements.push_back({*score, pairs[i + 1]});
  }
  return call;
}

template <bool kIncrement>
void zadd(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<ZAddCall> call = parse_zadd(args, kIncrement, reply);
  if (call) add_elements(keys, args[1], call->options, call->elements, reply);
}

void zrem(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<SortedSetEdit> set = open_sorted_set(keys, args[1], reply);
  if (!set) return;
  int64_t removed = 0;
  for (std::string_view member : args.subspan(2)) removed += set->remove(member) ? 1 : 0;
  set->finish();
  reply.integer(removed);
}

void zcard(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<SortedSet> set = find_sorted_set(keys, args[1], reply);
  if (set) reply.integer(static_cast<int64_t>(set->count()));
}

void write_score_of(SortedSet& set, std::string_view member, ReplyWriter& reply) {
  const std::optional<double> score = set.find(member);
  score ? reply.real(*score) : reply.null();
}

void zscore(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<SortedSet> set = find_sorted_set(keys, args[1], reply);
  if (set) write_score_of(*set, args[2], reply);
}

void zmscore(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<SortedSet> set = find_sorted_set(keys, args[1], reply);
  if (!set) return;
  reply.array(args.size() - 2);
  set->expect(args.subspan(2));
  for (std::string_view member : args.subspan(2)) write_score_of(*set, member, reply);
}

template <bool kReverse>
void zrank(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (args.size() > 4) return write_wrong_arity(kReverse ? "zrevrank" : "zrank", reply);
  const bool with_score = args.size() == 4;
  if (with_score && !is_word(args[3], "withscore")) return reply.error(errors::kSyntax);
  std::optional<SortedSet> set = find_sorted_set(keys, args[1], reply);
  if (!set) return;
  const std::optional<double> score = set->find(args[2]);
  if (!score) return with_score ? reply.null_array() : reply.null();
  const uint64_t before = set->before(sort_key(*score, args[2]));
  if (with_score) reply.array(2);
  reply.integer(static_cast<int64_t>(kReverse ? set->count() - 1 - before : before));
  if (with_score) reply.real(*score);
}

bool check_zrandmember(Args args, ReplyWriter& reply) {
  return args.size() < 3 || parse_random_options(args, "withscores", reply).has_value();
}

void write_random_scored(Keyspace& keys, SortedSet& set, const RandomOptions& options,
                         ReplyWriter& reply) {
  const std::optional<uint64_t> count = random_elements(keys, options.count, set.count(), reply);
  if (!count) return;
  ElementArray elements(reply, options.with_values);
  const auto add = [&elements](std::string_view member, double score) {
    return elements.add(member, score);
  };
  if (options.count >= 0) {
    set.sample(*count, add);
  } else {
    for (uint64_t i = 0; i < *count; ++i) {
      const auto [member, score] = set.random().value_or(SortedSet::Element());
      if (!add(member, score)) break;
    }
  }
  elements.finish();
}

void zrandmember(Keyspace& keys, Args args, ReplyWriter& reply) {
  const bool several = args.size() > 2;
  const std::optional<RandomOptions> options =
      several ? parse_random_options(args, "withscores", reply) : RandomOptions();
  if (!options) return;
  std::optional<SortedSet> set = find_sorted_set(keys, args[1], reply);
  if (!set) return;
  if (several) return write_random_scored(keys, *set, *options, reply);
  const std::optional<SortedSet::Element> element = set->random();
  element ? reply.bulk(element->first) : reply.null();
}

void zscan(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<uint64_t> cursor = parse_cursor(args[2], reply);
  if (!cursor) return;
  std::optional<SortedSet> set = find_sorted_set(keys, args[1], reply);
  if (!set) return;
  const std::optional<ScanOptions> options =
      set->count() == 0 ? ScanOptions()
                        : parse_scan_options(keys, args, 3, ScanOf::kScoredMembers, reply);
  if (!options || !spend_elements(keys, set->scan_size(*cursor, options->count), reply)) return;
  resp::GrowingArray found(reply);
  const uint64_t next =
      set->scan(*cursor, options->count, [&](std::string_view member, double score) {
        if (options->pattern && !options->pattern->matches(member)) return true;
        return found.add(member) && (options->no_values || found.add(resp::real_text(score)));
      });
  found.finish_page(std::to_string(next));
}

// A call can name the same member twice, so we count distinct members. This runs for every ZADD,
// so we look at only the first few.
uint64_t pushed_by_zadd(Args args) {
  constexpr size_t kComparedMax = 16;
  AddOptions options;
  const Args pairs = take_zadd_options(args, options);
  if (options.only_old) return 0;
  uint64_t distinct = 0;
  for (size_t i = 1; i < std::min(pairs.size(), 2 * kComparedMax); i += 2) {
    size_t same = 1;
    while (pairs[same] != pairs[i]) same += 2;
    if (same == i) ++distinct;
  }
  return distinct;
}

constexpr CommandSpec kZsetBasicRows[] = {
    {.name = "zadd",
     .arity = -4,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "sorted-set",
     .since = "1.2.0",
     .complexity = "O(log(N)) for each element, where N is the number of elements in the set",
     .summary = "Adds members to a sorted set, or changes their scores",
     .syntax = "key [NX | XX] [GT | LT] [CH] [INCR] score:double member [score:double member ...]",
     .handler = Write{.run = zadd<false>, .pushes = pushed_by_zadd},
     .check = parses<parse_zadd, false>,
     .level = kDataTypes},
    {.name = "zincrby",
     .arity = 4,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast,
     .keys = kOneKey,
     .group = "sorted-set",
     .since = "1.2.0",
     .complexity = "O(log(N)) where N is the number of elements",
     .summary = "Adds to the score of a member, which is 0 before it exists",
     .syntax = "key increment member",
     .handler = Write{.run = zadd<true>, .pushes = [](Args) -> uint64_t { return 1; }},
     .check = parses<parse_zadd, true>,
     .level = kDataTypes},
    {.name = "zrem",
     .arity = -3,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW delete",
     .group = "sorted-set",
     .since = "1.2.0",
     .complexity = "O(log(N)) for each member, where N is the number of elements in the set",
     .summary = "Removes members from a sorted set, and the key after the last one",
     .syntax = "key member [member ...]",
     .handler = Write{zrem},
     .level = kDataTypes},
    {.name = "zcard",
     .arity = 2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RO",
     .group = "sorted-set",
     .since = "1.2.0",
     .complexity = "O(1)",
     .summary = "Gives the number of elements of a sorted set",
     .syntax = "key",
     .handler = Read{zcard},
     .level = kDataTypes},
    {.name = "zscore",
     .arity = 3,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .group = "sorted-set",
     .since = "1.2.0",
     .complexity = "O(1)",
     .summary = "Gives the score of a member",
     .syntax = "key member",
     .handler = Read{zscore},
     .level = kDataTypes},
    {.name = "zmscore",
     .arity = -3,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .group = "sorted-set",
     .since = "6.2.0",
     .complexity = "O(N) where N is the number of members asked for",
     .summary = "Gives the scores of members",
     .syntax = "key member [member ...]",
     .handler = Read{zmscore},
     .level = kDataTypes},
    {.name = "zrank",
     .arity = -3,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .group = "sorted-set",
     .since = "2.0.0",
     .complexity = "O(sqrt(N)) where N is the number of elements",
     .summary = "Gives the number of elements before a member",
     .syntax = "key member [WITHSCORE]",
     .handler = Read{zrank<false>},
     .level = kDataTypes},
    {.name = "zrevrank",
     .arity = -3,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .group = "sorted-set",
     .since = "2.0.0",
     .complexity = "O(sqrt(N)) where N is the number of elements",
     .summary = "Gives the number of elements after a member",
     .syntax = "key member [WITHSCORE]",
     .handler = Read{zrank<true>},
     .level = kDataTypes},
    {.name = "zrandmember",
     .arity = -2,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "sorted-set",
     .since = "6.2.0",
     .complexity = "O(N) where N is the number of members returned",
     .summary = "Gives random members of a sorted set",
     .syntax = "key [count [WITHSCORES]]",
     .tips = "nondeterministic_output",
     .handler = Read{zrandmember},
     .check = check_zrandmember,
     .level = kDataTypes},
    {.name = "zscan",
     .arity = -3,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "sorted-set",
     .since = "2.8.0",
     .complexity = "O(N) where N is COUNT",
     .summary = "Gives the elements of a sorted set page by page",
     .syntax = "key cursor [MATCH pattern] [COUNT count] [NOSCORES]",
     .tips = "nondeterministic_output",
     .handler = Read{zscan},
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> zset_basic_commands() {
  return kZsetBasicRows;
}

}  // namespace kvorum::command
