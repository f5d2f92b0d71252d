#include "command/types/zset_common.h"
#include "command/types/zset_range.h"

namespace kvorum::command {

using storage::Record;

namespace {

constexpr RangeDialect kZRange{};
constexpr RangeDialect kZRangeStore{.key_at = 2, .with_scores = false};
constexpr RangeDialect kZRevRange{.by = RangeBy::kRank, .reverse = true};
constexpr RangeDialect kZRangeByScore{.by = RangeBy::kScore, .reverse = false};
constexpr RangeDialect kZRevRangeByScore{.by = RangeBy::kScore, .reverse = true};
constexpr RangeDialect kZRangeByLex{.by = RangeBy::kLex, .reverse = false};
constexpr RangeDialect kZRevRangeByLex{.by = RangeBy::kLex, .reverse = true};

template <const RangeDialect& kDialect>
bool check_range(Args args, ReplyWriter& reply) {
  return parse_range(args, kDialect, reply).has_value();
}

template <const RangeDialect& kDialect>
void read_range(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<RangeCall> call = parse_range(args, kDialect, reply);
  if (!call) return;
  std::optional<SortedSet> set = find_sorted_set(keys, args[kDialect.key_at], reply);
  if (!set) return;
  ElementArray elements(reply, call->with_scores);
  set->for_each(call->in(*set), [&](std::string_view member, double score) {
    return spend_elements(keys, 1, reply) && elements.add(member, score);
  });
  elements.finish();
}

void zrangestore(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<RangeCall> call = parse_range(args, kZRangeStore, reply);
  if (!call) return;
  const std::optional<Record> record = keys.open_stored(args[2], Keyspace::Miss::kTold);
  if (!check_type(record, ValueType::kZset, reply)) return;
  SortedSet set(keys, record ? record->value : std::string_view());
  BulkChange change(keys, kSortedElementRows, kSortedElementBytes);
  set.own();
  const SortedRange range = call->in(set);
  const auto elements = [&](const SortedSet::Visit& visit) { set.for_each(range, visit); };
  store_elements(keys, args[1], elements, change, events::kZRangeStore, reply);
}

std::optional<HandledValue> handled_by_zrangestore(Args args) {
  return HandledValue{.key = args[2], .elements_max = SortedRange::kAll, .selected = true};
}

template <RangeBy kBy>
void count_range(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<RangeLimits> limits = RangeLimits::parse(kBy, args[2], args[3], reply);
  if (!limits) return;
  std::optional<SortedSet> set = find_sorted_set(keys, args[1], reply);
  if (set) reply.integer(static_cast<int64_t>(set->count_in(limits->in(*set))));
}

template <RangeBy kBy>
bool check_removed_range(Args args, ReplyWriter& reply) {
  return RangeLimits::parse(kBy, args[2], args[3], reply).has_value();
}

template <RangeBy kBy, const EventKind& kEvent>
void remove_range(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<RangeLimits> limits = RangeLimits::parse(kBy, args[2], args[3], reply);
  if (!limits) return;
  std::optional<SortedSetEdit> set = open_sorted_set(keys, args[1], reply);
  if (!set) return;
  BulkChange change(keys, kSortedElementRows, kSortedElementBytes + args[1].size());
  const uint64_t removed = set->remove(limits->to_remove_from(*set), kEvent, change);
  if (!change.allowed(reply)) return;
  set->finish();
  reply.integer(static_cast<int64_t>(removed));
}

constexpr std::string_view kReadComplexity =
    "O(log(N)+M) where N is the number of elements, and M the number of elements returned";
constexpr std::string_view kRankComplexity =
    "O(sqrt(N)+M) where N is the number of elements, and M the number of elements returned";
constexpr std::string_view kRemoveComplexity =
    "O(M*log(N)) where N is the number of elements, and M the number of elements removed";

template <const RangeDialect& kDialect>
constexpr CommandSpec range_row(std::string_view name, std::string_view since,
                                std::string_view summary, std::string_view syntax) {
  return {.name = name,
          .arity = -4,
          .flags = kFlagReadOnly,
          .keys = kOneKey,
          .group = "sorted-set",
          .since = since,
          .complexity = kDialect.by.value_or(RangeBy::kRank) == RangeBy::kRank ? kRankComplexity
                                                                               : kReadComplexity,
          .summary = summary,
          .syntax = syntax,
          .handler = Read{read_range<kDialect>},
          .level = kDataTypes};
}

template <RangeBy kBy>
constexpr CommandSpec count_row(std::string_view name, std::string_view since,
                                std::string_view summary, std::string_view syntax) {
  return {.name = name,
          .arity = 4,
          .flags = kFlagReadOnly | kFlagFast,
          .keys = kOneKey,
          .group = "sorted-set",
          .since = since,
          .complexity = "O(sqrt(N)) where N is the number of elements",
          .summary = summary,
          .syntax = syntax,
          .handler = Read{count_range<kBy>},
          .level = kDataTypes};
}

template <RangeBy kBy, const EventKind& kEvent>
constexpr CommandSpec remove_row(std::string_view since, std::string_view summary,
                                 std::string_view syntax) {
  return {.name = kEvent.name,
          .arity = 4,
          .flags = kFlagWrite,
          .keys = kOneKey,
          .key_flags = "RW delete",
          .group = "sorted-set",
          .since = since,
          .complexity = kRemoveComplexity,
          .summary = summary,
          .syntax = syntax,
          .handler = Write{remove_range<kBy, kEvent>},
          .check = check_removed_range<kBy>,
          .level = kDataTypes};
}

constexpr CommandSpec kZsetRangesRows[] = {
    range_row<kZRange>("zrange", "1.2.0",
                       "Gives the elements in a range of ranks, scores or members",
                       "key start:string stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] "
                       "[WITHSCORES]"),
    range_row<kZRevRange>("zrevrange", "1.2.0",
                          "Gives the elements in a range of ranks, highest first",
                          "key start stop:integer [WITHSCORES]"),
    range_row<kZRangeByScore>("zrangebyscore", "1.0.5", "Gives the elements in a range of scores",
                              "key min:double max:double [WITHSCORES] [LIMIT offset count]"),
    range_row<kZRevRangeByScore>("zrevrangebyscore", "2.2.0",
                                 "Gives the elements in a range of scores, highest first",
                                 "key max:double min:double [WITHSCORES] [LIMIT offset count]"),
    range_row<kZRangeByLex>("zrangebylex", "2.8.9",
                            "Gives the members in a range, if all scores are equal",
                            "key min max [LIMIT offset count]"),
    range_row<kZRevRangeByLex>(
        "zrevrangebylex", "2.8.9",
        "Gives the members in a range, highest first, if all scores are equal",
        "key max min [LIMIT offset count]"),
    count_row<RangeBy::kScore>("zcount", "2.0.0", "Counts the elements in a range of scores",
                               "key min:double max:double"),
    count_row<RangeBy::kLex>("zlexcount", "2.8.9",
                             "Counts the members in a range, if all scores are equal",
                             "key min max"),
    remove_row<RangeBy::kRank, events::kZRemRangeByRank>(
        "2.0.0", "Removes the elements in a range of ranks", "key start stop:integer"),
    remove_row<RangeBy::kScore, events::kZRemRangeByScore>(
        "1.2.0", "Removes the elements in a range of scores", "key min:double max:double"),
    remove_row<RangeBy::kLex, events::kZRemRangeByLex>(
        "2.8.9", "Removes the members in a range, if all scores are equal", "key min max"),
    {.name = "zrangestore",
     .arity = -5,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kTwoKeys,
     .key_flags = "OW update@1;RO access@2",
     .group = "sorted-set",
     .since = "6.2.0",
     .complexity = "O(M*log(N)) where N is the number of elements, and M the number of them stored",
     .summary = "Stores a range of a sorted set at another key",
     .syntax = "dst:key src:key min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
     .handler = Write{zrangestore, handled_by_zrangestore},
     .check = check_range<kZRangeStore>,
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> zset_ranges_commands() {
  return kZsetRangesRows;
}

}  // namespace kvorum::command
