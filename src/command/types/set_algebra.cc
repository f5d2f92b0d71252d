#include <algorithm>
#include <deque>
#include <limits>
#include <span>
#include <string>
#include <unordered_set>
#include <vector>

#include "base/string_hash.h"
#include "command/counted_strings.h"
#include "command/types/set_common.h"
#include "rdb/types.h"
#include "state/collection/bulk_change.h"
#include "state/collection/merge.h"

namespace kvorum::command {
namespace {

enum class SetOperation : uint8_t { kIntersection, kUnion, kDifference };

// A deque, because elements must not be moved.
using Sets = std::deque<Elements>;
// Returns false to stop.
using VisitMember = FunctionRef<bool(const PlacedMember& member)>;

// `find` finds or opens a key. nullopt: an error reply was written.
template <class Find>
std::optional<Sets> load_sets(Keyspace& keys, Args names, const Find& find, ReplyWriter& reply) {
  Sets sets;
  // A client may repeat a name millions of times. The first one also differs from later ones of the
  // same name, because those are subtracted from it.
  std::unordered_set<std::string_view, StringHash> later;
  for (std::string_view name : names) {
    if (!sets.empty() && !later.insert(name).second) continue;
    const std::optional<storage::Record> record = find(name);
    if (!check_type(record, ValueType::kSet, reply)) return std::nullopt;
    sets.emplace_back(keys, record ? record->value : std::string_view(), Elements::Kind::kSet)
        .own();
  }
  return sets;
}

std::vector<Elements*> pointers_to(Sets& sets) {
  std::vector<Elements*> pointers;
  pointers.reserve(sets.size());
  for (Elements& set : sets) pointers.push_back(&set);
  return pointers;
}

std::vector<Elements*> smallest_first(Sets& sets) {
  std::vector<Elements*> sorted = pointers_to(sets);
  std::ranges::stable_sort(sorted, {}, &Elements::count);
  return sorted;
}

// Sets that have an order are not merged, so that the result keeps it.
bool merges(const Keyspace& keys, SetOperation operation, Sets& sets) {
  if (operation == SetOperation::kIntersection || !keys.size_limits().merges_sets) return false;
  if (std::ranges::all_of(sets, &Elements::keeps_order)) return false;
  return operation == SetOperation::kUnion || is_merging_faster(pointers_to(sets));
}

// About how many elements combine() reads.
uint64_t elements_read(const Keyspace& keys, SetOperation operation, Sets& sets) {
  const uint64_t reads_each = 1 + kReadsPerLookup * (sets.size() - 1);
  if (operation == SetOperation::kIntersection) {
    return std::ranges::min_element(sets, {}, &Elements::count)->count() * reads_each;
  }
  if (operation == SetOperation::kDifference && !merges(keys, operation, sets)) {
    return sets.front().count() * reads_each;
  }
  uint64_t elements = 0;
  for (const Elements& set : sets) elements += set.count();
  return elements;
}

void intersect(Sets& sets, const VisitMember& visit) {
  const std::vector<Elements*> sorted = smallest_first(sets);
  sorted.front()->for_each_placed([&](const PlacedMember& member, std::string_view) {
    const bool common = std::all_of(sorted.begin() + 1, sorted.end(), [&member](Elements* set) {
      return set->find_placed(member).has_value();
    });
    return !common || visit(member);
  });
}

void subtract(Sets& sets, const VisitMember& visit) {
  sets.front().for_each_placed([&](const PlacedMember& member, std::string_view) {
    const bool removed = std::any_of(sets.begin() + 1, sets.end(), [&member](Elements& set) {
      return set.find_placed(member).has_value();
    });
    return removed || visit(member);
  });
}

void unite(Sets& sets, const VisitMember& visit) {
  std::unordered_set<std::string, StringHash> met;
  bool more = true;
  for (Elements& set : sets) {
    if (!more) return;
    set.for_each_placed([&](const PlacedMember& member, std::string_view) {
      more = !met.emplace(member.name).second || visit(member);
      return more;
    });
  }
}

// Visits the members of the result, in the same order on every node.
void combine(const Keyspace& keys, SetOperation operation, Sets& sets, const VisitMember& visit) {
  if (merges(keys, operation, sets)) {
    return for_each_merged(pointers_to(sets), [&](const PlacedMember& member,
                                                  std::span<const Occurrence> found) {
      const bool subtracted = operation == SetOperation::kDifference && found.back().source != 0;
      return subtracted || visit(member);
    });
  }
  switch (operation) {
    case SetOperation::kIntersection:
      return intersect(sets, visit);
    case SetOperation::kUnion:
      return unite(sets, visit);
    case SetOperation::kDifference:
      return subtract(sets, visit);
  }
}

// The same in Redis' order. Redis collects a union or difference in a set, which sorts its members
// while they are few integers.
void combine_in_order(const Keyspace& keys, SetOperation operation, Sets& sets,
                      const VisitMember& visit) {
  if (operation == SetOperation::kIntersection || !keys.feature_level().has_redis_layouts()) {
    return combine(keys, operation, sets, visit);
  }
  std::vector<int64_t> integers;
  bool collects = true;
  const auto release = [&] {
    collects = false;
    if (integers.size() <= rdb::kIntsetMembersMax) std::ranges::sort(integers);
    return std::ranges::all_of(integers,
                               [&](int64_t each) { return visit({std::to_string(each)}); });
  };
  combine(keys, operation, sets, [&](const PlacedMember& member) {
    if (!collects) return visit(member);
    const std::optional<int64_t> integer = parse_integer(member.name);
    if (!integer) return release() && visit(member);
    integers.push_back(*integer);
    return integers.size() <= rdb::kIntsetMembersMax || release();
  });
  if (collects) release();
}

// nullopt: the reply was written or is left out.
std::optional<Sets> find_sets(Keyspace& keys, Args names, SetOperation operation,
                              ReplyWriter& reply) {
  std::optional<Sets> sets = load_sets(
      keys, names, [&keys](std::string_view name) { return keys.find_stored(name); }, reply);
  if (!sets || !spend_elements(keys, elements_read(keys, operation, *sets), reply))
    return std::nullopt;
  return sets;
}

template <SetOperation operation>
void read_sets(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Sets> sets = find_sets(keys, args.subspan(1), operation, reply);
  if (!sets) return;
  CountedStrings members(reply);
  combine_in_order(keys, operation, *sets,
                   [&](const PlacedMember& member) { return members.add(member.name); });
  members.write_set();
}

// The destination may be one of the sets, so its key is written last.
template <SetOperation operation, const EventKind& event>
void store_sets(Keyspace& keys, Args args, ReplyWriter& reply) {
  const auto open = [&keys](std::string_view name) {
    return keys.open_stored(name, Keyspace::Miss::kTold);
  };
  std::optional<Sets> sets = load_sets(keys, args.subspan(2), open, reply);
  if (!sets) return;
  BulkChange change(keys);
  if (change.limited() && change.read(elements_read(keys, operation, *sets))) {
    combine(keys, operation, *sets,
            [&](const PlacedMember& member) { return change.count(member.name); });
  }
  if (!change.allowed(reply)) return;
  Elements result(keys, {}, Elements::Kind::kSet);
  combine_in_order(keys, operation, *sets, [&result](const PlacedMember& member) {
    result.add_placed_later(member, {});
    return true;
  });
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
  const auto refuse = [&reply](std::string_view error) {
    reply.error(error);
    return std::nullopt;
  };
  const int64_t count = parse_integer(args[1]).value_or(0);
  if (count < 1) return refuse("ERR numkeys should be greater than 0");
  const Args rest = args.subspan(2);
  if (static_cast<uint64_t>(count) > rest.size()) {
    return refuse("ERR Number of keys can't be greater than number of args");
  }
  InterCard call{.keys = rest.first(static_cast<size_t>(count))};
  for (size_t i = call.keys.size(); i < rest.size(); i += 2) {
    if (i + 1 == rest.size() || !is_word(rest[i], "limit")) return refuse(errors::kSyntax);
    const int64_t limit = parse_integer(rest[i + 1]).value_or(-1);
    if (limit < 0) return refuse("ERR LIMIT can't be negative");
    call.limit = static_cast<uint64_t>(limit);
  }
  return call;
}

bool check_sintercard(Args args, ReplyWriter& reply) {
  return parse_sintercard(args, reply).has_value();
}

void sintercard(Keyspace& keys, Args args, ReplyWriter& reply) {
  constexpr SetOperation kOperation = SetOperation::kIntersection;
  const std::optional<InterCard> call = parse_sintercard(args, reply);
  if (!call) return;
  std::optional<Sets> sets = find_sets(keys, call->keys, kOperation, reply);
  if (!sets) return;
  uint64_t members = 0;
  combine(keys, kOperation, *sets, [&](const PlacedMember&) { return ++members != call->limit; });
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
     .check = check_sintercard,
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
