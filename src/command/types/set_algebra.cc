#include <algorithm>
#include <limits>
#include <numeric>
#include <span>
#include <string>
#include <unordered_set>
#include <vector>

#include "base/string_hash.h"
#include "command/families.h"
#include "command/types/arguments.h"
#include "rdb/types.h"
#include "resp/growing_array.h"
#include "state/collection/bulk_change.h"
#include "state/collection/merge.h"
#include "state/collection/set.h"
#include "state/memory/unpaid_reads.h"

namespace kvorum::command {
namespace {

enum class SetOperation : uint8_t { kIntersection, kUnion, kDifference };

// Returns false to stop.
using VisitMember = FunctionRef<bool(const PlacedMember& member)>;

// `find` finds or opens a key. nullopt: an error reply was written.
template <class Find>
std::optional<CombinedSets> load_sets(Keyspace& keys, Args names, const Find& find,
                                      ReplyWriter& reply) {
  std::optional<CombinedSets> sets(std::in_place, keys, names, Elements::Kind::kSet);
  // A client may repeat a name millions of times. The first one also differs from later ones of the
  // same name, because those are subtracted from it.
  const std::vector<uint32_t> first_of_later = first_positions(names.subspan(1));
  for (size_t i = 0; i < names.size(); ++i) {
    if (i > 0 && first_of_later[i - 1] != i - 1) continue;
    const std::optional<storage::Record> record = find(names[i]);
    if (!check_type(record, ValueType::kSet, reply)) return std::nullopt;
    sets->add(i, record);
  }
  return sets;
}

std::vector<uint32_t> smallest_first(const CombinedSets& sets) {
  std::vector<uint32_t> sorted(sets.size());
  std::iota(sorted.begin(), sorted.end(), 0);
  std::ranges::stable_sort(sorted, {}, [&sets](uint32_t set) { return sets.count(set); });
  return sorted;
}

// Sets that have an order are not merged, so that the result keeps it.
bool merges(SetOperation operation, const CombinedSets& sets) {
  if (operation == SetOperation::kIntersection || sets.all_keep_order()) return false;
  return sets.keys().size_limits().merges_sets &&
         (operation == SetOperation::kUnion || is_merging_faster(sets));
}

// About how many elements combine() reads.
uint64_t elements_read(SetOperation operation, const CombinedSets& sets) {
  const uint64_t reads_each = 1 + kReadsPerLookup * (sets.size() - 1);
  uint64_t fewest = sets.count(0);
  uint64_t elements = 0;
  for (uint32_t set = 0; set < sets.size(); ++set) {
    fewest = std::min(fewest, sets.count(set));
    elements += sets.count(set);
  }
  if (operation == SetOperation::kIntersection) return fewest * reads_each;
  const bool looks_up = operation == SetOperation::kDifference && !merges(operation, sets);
  return looks_up ? sets.count(0) * reads_each : elements;
}

void intersect(CombinedSets& sets, const VisitMember& visit) {
  const std::vector<uint32_t> sorted = smallest_first(sets);
  sets.for_each(sorted.front(), [&](const PlacedMember& member, double) {
    const bool common = std::all_of(sorted.begin() + 1, sorted.end(), [&](uint32_t set) {
      return sets.find(set, member).has_value();
    });
    return !common || visit(member);
  });
}

void subtract(CombinedSets& sets, const VisitMember& visit) {
  sets.for_each(0, [&](const PlacedMember& member, double) {
    for (uint32_t set = 1; set < sets.size(); ++set) {
      if (sets.find(set, member)) return true;
    }
    return visit(member);
  });
}

// What becomes of the result. A stored set keeps the order of its members only while it is small.
// The limits of replies and of BulkChange bound the other two, and a script pays only for what is
// read until they are reached.
enum class SetResult : uint8_t { kReplied, kCounted, kStored };

void unite(CombinedSets& sets, SetResult result, const VisitMember& visit) {
  constexpr uint64_t kMetBytesMax = 8 << 20;
  constexpr uint64_t kMetMemberBytes = 64;
  std::unordered_set<std::string, StringHash, std::equal_to<>> met;
  uint64_t met_bytes = 0;
  const auto is_full = [&] { return result == SetResult::kStored && met_bytes > kMetBytesMax; };
  bool more = true;
  for (uint32_t set = 0; set < sets.size() && more; ++set) {
    sets.for_each(set, [&](const PlacedMember& member, double) {
      if (is_full() || !met.emplace(member.name).second) return true;
      met_bytes += member.name.size() + kMetMemberBytes;
      return more = visit(member);
    });
  }
  if (!more || !is_full()) return;
  const UnpaidReads unpaid(sets.keys());
  for_each_merged(sets, [&](const PlacedMember& member, std::span<const Occurrence>) {
    return met.contains(member.name) || visit(member);
  });
}

// Visits the members of the result, in the same order on every node.
void combine(SetOperation operation, CombinedSets& sets, SetResult result,
             const VisitMember& visit) {
  if (merges(operation, sets)) {
    return for_each_merged(
        sets, [&](const PlacedMember& member, std::span<const Occurrence> found) {
          const bool elsewhere = found.size() > 1 || found[0].set != 0;
          return (operation == SetOperation::kDifference && elsewhere) || visit(member);
        });
  }
  switch (operation) {
    case SetOperation::kIntersection:
      return intersect(sets, visit);
    case SetOperation::kUnion:
      return unite(sets, result, visit);
    case SetOperation::kDifference:
      return subtract(sets, visit);
  }
}

// The same in Redis' order. Redis collects a union or difference in a set, which sorts its members
// while they are few integers.
void combine_in_order(SetOperation operation, CombinedSets& sets, SetResult result,
                      const VisitMember& visit) {
  if (operation == SetOperation::kIntersection ||
      !sets.keys().feature_level().has_redis_layouts()) {
    return combine(operation, sets, result, visit);
  }
  std::vector<int64_t> integers;
  bool collects = true;
  const auto release = [&] {
    collects = false;
    if (integers.size() <= rdb::kIntsetMembersMax) std::ranges::sort(integers);
    return std::ranges::all_of(integers,
                               [&](int64_t each) { return visit({std::to_string(each)}); });
  };
  combine(operation, sets, result, [&](const PlacedMember& member) {
    if (!collects) return visit(member);
    const std::optional<int64_t> integer = parse_integer(member.name);
    if (!integer) return release() && visit(member);
    integers.push_back(*integer);
    return integers.size() <= rdb::kIntsetMembersMax || release();
  });
  if (collects) release();
}

// nullopt: the reply was written or is left out.
std::optional<CombinedSets> find_sets(Keyspace& keys, Args names, SetOperation operation,
                                      ReplyWriter& reply) {
  std::optional<CombinedSets> sets = load_sets(
      keys, names, [&keys](std::string_view name) { return keys.find_stored(name); }, reply);
  if (!sets || !spend_elements(keys, elements_read(operation, *sets), reply)) return std::nullopt;
  return sets;
}

template <SetOperation operation>
void read_sets(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<CombinedSets> sets = find_sets(keys, args.subspan(1), operation, reply);
  if (!sets) return;
  resp::GrowingArray members(reply);
  combine_in_order(operation, *sets, SetResult::kReplied,
                   [&](const PlacedMember& member) { return members.add(member.name); });
  members.finish_set();
}

// The destination may be one of the sets, so its key is written last.
template <SetOperation operation, const EventKind& event>
void store_sets(Keyspace& keys, Args args, ReplyWriter& reply) {
  const auto open = [&keys](std::string_view name) {
    return keys.open_stored(name, Keyspace::Miss::kTold);
  };
  std::optional<CombinedSets> sets = load_sets(keys, args.subspan(2), open, reply);
  if (!sets) return;
  BulkChange change(keys);
  if (change.limited() && change.read(elements_read(operation, *sets))) {
    combine(operation, *sets, SetResult::kCounted,
            [&](const PlacedMember& member) { return change.count(member.name); });
  }
  if (!change.allowed(reply)) return;
  Elements result(keys, {}, Elements::Kind::kSet);
  combine_in_order(operation, *sets, SetResult::kStored, [&](const PlacedMember& member) {
    result.add_placed_later(member, {});
    return !keys.failed();
  });
  if (keys.failed()) return;
  result.flush();
  const Keyspace::Old old = keys.open_header(args[1]);
  if (result.count() > 0) {
    keys.put(args[1], old, result.stored(), {.type = ValueType::kSet, .event = event});
  } else if (old) {
    keys.remove(args[1], *old, events::kDel);
  }
  reply.integer(static_cast<int64_t>(result.count()));
}

// The result is at most as large as what this counts.
template <SetOperation operation>
std::optional<HandledValue> handled_by_store(Args args) {
  HandledValue handled{.key = args[2], .elements_max = std::numeric_limits<uint64_t>::max()};
  if (operation != SetOperation::kDifference) handled.more_keys = args.subspan(3);
  handled.only_smallest = operation == SetOperation::kIntersection;
  return handled;
}

struct InterCard {
  Args keys;
  uint64_t limit = 0;  // 0: none
};

std::optional<InterCard> parse_sintercard(Args args, ReplyWriter& reply) {
  const int64_t count = parse_integer(args[1]).value_or(0);
  if (count < 1) return refuse_call("ERR numkeys should be greater than 0", reply);
  const Args rest = args.subspan(2);
  if (static_cast<uint64_t>(count) > rest.size()) {
    return refuse_call("ERR Number of keys can't be greater than number of args", reply);
  }
  InterCard call{.keys = rest.first(static_cast<size_t>(count))};
  for (size_t i = call.keys.size(); i < rest.size(); i += 2) {
    if (i + 1 == rest.size() || !is_word(rest[i], "limit")) {
      return refuse_call(errors::kSyntax, reply);
    }
    const int64_t limit = parse_integer(rest[i + 1]).value_or(-1);
    if (limit < 0) return refuse_call("ERR LIMIT can't be negative", reply);
    call.limit = static_cast<uint64_t>(limit);
  }
  return call;
}

void sintercard(Keyspace& keys, Args args, ReplyWriter& reply) {
  constexpr SetOperation kOperation = SetOperation::kIntersection;
  const std::optional<InterCard> call = parse_sintercard(args, reply);
  if (!call) return;
  std::optional<CombinedSets> sets = find_sets(keys, call->keys, kOperation, reply);
  if (!sets) return;
  uint64_t members = 0;
  combine(kOperation, *sets, SetResult::kReplied,
          [&](const PlacedMember&) { return ++members != call->limit; });
  reply.integer(static_cast<int64_t>(members));
}

constexpr CommandSpec kSetAlgebraRows[] = {
    {.name = "sinter",
     .arity = -2,
     .flags = kFlagReadOnly,
     .keys = kAllKeys,
     .group = "set",
     .since = "1.0.0",
     .complexity = "O(N*M) where N is the size of the smallest set and M the number of sets",
     .summary = "Gives the members that several sets have in common",
     .syntax = "key [key ...]",
     .tips = "nondeterministic_output_order",
     .handler = Read{read_sets<SetOperation::kIntersection>},
     .level = kDataTypes},
    {.name = "sintercard",
     .arity = -3,
     .flags = kFlagReadOnly | kFlagMovableKeys,
     .key_count_at = 1,
     .group = "set",
     .since = "7.0.0",
     .complexity = "O(N*M) where N is the size of the smallest set and M the number of sets",
     .summary = "Counts the members that several sets have in common",
     .syntax = "numkeys:integer key [key ...] [LIMIT limit:integer]",
     .handler = Read{sintercard},
     .check = parses<parse_sintercard>,
     .level = kDataTypes},
    {.name = "sinterstore",
     .arity = -3,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kAllKeys,
     .key_flags = "RW update@1;RO access@2",
     .group = "set",
     .since = "1.0.0",
     .complexity = "O(N*M) where N is the size of the smallest set and M the number of sets",
     .summary = "Puts the members that several sets have in common into another one",
     .syntax = "destination key [key ...]",
     .handler = Write{store_sets<SetOperation::kIntersection, events::kSInterStore>,
                      handled_by_store<SetOperation::kIntersection>},
     .level = kDataTypes},
    {.name = "sunion",
     .arity = -2,
     .flags = kFlagReadOnly,
     .keys = kAllKeys,
     .group = "set",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of members of all sets",
     .summary = "Gives the members of several sets",
     .syntax = "key [key ...]",
     .tips = "nondeterministic_output_order",
     .handler = Read{read_sets<SetOperation::kUnion>},
     .level = kDataTypes},
    {.name = "sunionstore",
     .arity = -3,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kAllKeys,
     .key_flags = "OW update@1;RO access@2",
     .group = "set",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of members of all sets",
     .summary = "Puts the members of several sets into another one",
     .syntax = "destination key [key ...]",
     .handler = Write{store_sets<SetOperation::kUnion, events::kSUnionStore>,
                      handled_by_store<SetOperation::kUnion>},
     .level = kDataTypes},
    {.name = "sdiff",
     .arity = -2,
     .flags = kFlagReadOnly,
     .keys = kAllKeys,
     .group = "set",
     .since = "1.0.0",
     .complexity = "O(N*M) where N is the size of the first set and M the number of sets",
     .summary = "Gives the members of the first set that no other set has",
     .syntax = "key [key ...]",
     .tips = "nondeterministic_output_order",
     .handler = Read{read_sets<SetOperation::kDifference>},
     .level = kDataTypes},
    {.name = "sdiffstore",
     .arity = -3,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kAllKeys,
     .key_flags = "OW update@1;RO access@2",
     .group = "set",
     .since = "1.0.0",
     .complexity = "O(N*M) where N is the size of the first set and M the number of sets",
     .summary = "Puts the members of the first set that no other set has into another one",
     .syntax = "destination key [key ...]",
     .handler = Write{store_sets<SetOperation::kDifference, events::kSDiffStore>,
                      handled_by_store<SetOperation::kDifference>},
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> set_algebra_commands() {
  return kSetAlgebraRows;
}

}  // namespace kvorum::command
