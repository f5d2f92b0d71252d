// Commands that find, read and change elements by their position or value.
#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <vector>

#include "command/types/arguments.h"
#include "command/types/list_common.h"

namespace kvorum::command {

namespace {

// Reading a long element takes about as long as reading short ones of so many bytes each.
constexpr size_t kBytesPerElement = 32;
constexpr int64_t kIntegerMax = std::numeric_limits<int64_t>::max();

// Negative positions count from the end. nullopt: there is no such element.
std::optional<uint64_t> index_in(const List& list, int64_t position) {
  const auto count = static_cast<int64_t>(list.count());
  const int64_t index = position < 0 ? count + position : position;
  if (index < 0 || index >= count) return std::nullopt;
  return static_cast<uint64_t>(index);
}

struct ListRange {
  int64_t start = 0;
  int64_t stop = 0;  // included
};

// nullopt: an error reply was written.
std::optional<ListRange> parse_list_range(Args args, ReplyWriter& reply) {
  const std::optional<int64_t> start = parse_integer(args[2], reply);
  if (!start) return std::nullopt;
  const std::optional<int64_t> stop = parse_integer(args[3], reply);
  if (!stop) return std::nullopt;
  return ListRange{*start, *stop};
}

struct ListSection {
  uint64_t start = 0;
  uint64_t count = 0;
};

// The elements of a list that are in a range.
ListSection section_of(const List& list, const ListRange& range) {
  const auto count = static_cast<int64_t>(list.count());
  const int64_t start = std::max<int64_t>(range.start < 0 ? count + range.start : range.start, 0);
  const int64_t stop = std::min(range.stop < 0 ? count + range.stop : range.stop, count - 1);
  if (start > stop) return {};
  return {static_cast<uint64_t>(start), static_cast<uint64_t>(stop - start) + 1};
}

void llen(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<storage::Record> list = keys.find_stored(args[1]);
  if (!check_type(list, ValueType::kList, reply)) return;
  reply.integer(list ? static_cast<int64_t>(List::summary_of(list->value).count) : 0);
}

void lindex(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<List> list = find_list(keys, args[1], reply);
  if (!list) return;
  if (list->count() == 0) return reply.null();
  const std::optional<int64_t> position = parse_integer(args[2], reply);
  if (!position) return;
  const std::optional<uint64_t> index = index_in(*list, *position);
  if (!index) return reply.null();
  list->for_each(*index, [&reply](uint64_t, std::string_view element) {
    reply.bulk(element);
    return false;
  });
}

void lrange(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<ListRange> range = parse_list_range(args, reply);
  if (!range) return;
  std::optional<List> list = find_list(keys, args[1], reply);
  if (!list) return;
  const ListSection section = section_of(*list, *range);
  if (!spend_elements(keys, section.count, reply)) return;
  reply.array(section.count);
  if (section.count == 0) return;
  uint64_t left = section.count;
  list->for_each(section.start, [&](uint64_t, std::string_view element) {
    reply.bulk(element);
    return --left > 0 && !reply.incomplete();
  });
}

struct ListSearch {
  int64_t rank = 1;               // negative: from the end
  std::optional<uint64_t> count;  // 0: all
  uint64_t elements_max = 0;      // 0: no limit
};

std::optional<int64_t> parse_rank(std::string_view text, ReplyWriter& reply) {
  const std::optional<int64_t> rank = parse_integer(text, reply);
  if (!rank) return std::nullopt;
  if (*rank < -kIntegerMax) {
    reply.error(fmt::format("ERR value is out of range, value must between {} and {}", -kIntegerMax,
                            kIntegerMax));
    return std::nullopt;
  }
  if (*rank == 0) {
    reply.error(
        "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use "
        "negative to start from the end of the list");
    return std::nullopt;
  }
  return rank;
}

std::optional<ListSearch> parse_search(Args args, ReplyWriter& reply) {
  ListSearch search;
  for (size_t i = 3; i < args.size(); i += 2) {
    const bool has_value = i + 1 < args.size();
    if (has_value && is_word(args[i], "rank")) {
      const std::optional<int64_t> rank = parse_rank(args[i + 1], reply);
      if (!rank) return std::nullopt;
      search.rank = *rank;
    } else if (has_value && is_word(args[i], "count")) {
      search.count = parse_at_least(args[i + 1], 0, "ERR COUNT can't be negative", reply);
      if (!search.count) return std::nullopt;
    } else if (has_value && is_word(args[i], "maxlen")) {
      const auto most = parse_at_least(args[i + 1], 0, "ERR MAXLEN can't be negative", reply);
      if (!most) return std::nullopt;
      search.elements_max = *most;
    } else {
      return refuse_call(errors::kSyntax, reply);
    }
  }
  return search;
}

// The positions of elements that equal `value`.
std::vector<uint64_t> matches_of(List& list, std::string_view value, const ListSearch& search) {
  const uint64_t wanted = search.count.value_or(1);
  uint64_t skipped = static_cast<uint64_t>(search.rank < 0 ? -search.rank : search.rank) - 1;
  uint64_t left = search.elements_max > 0 ? search.elements_max : list.count();
  std::vector<uint64_t> found;
  const auto compare = [&](uint64_t index, std::string_view element) {
    if (element == value) {
      if (skipped == 0) found.push_back(index);
      skipped -= skipped > 0 ? 1 : 0;
    }
    return --left > 0 && (wanted == 0 || found.size() < wanted);
  };
  search.rank < 0 ? list.for_each_back(compare) : list.for_each(0, compare);
  return found;
}

void lpos(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<ListSearch> search = parse_search(args, reply);
  if (!search) return;
  std::optional<List> list = find_list(keys, args[1], reply);
  if (!list) return;
  const uint64_t most = search->elements_max > 0 ? search->elements_max : list->count();
  if (!spend_elements(keys, std::min(most, list->count()), reply)) return;
  const std::vector<uint64_t> found = matches_of(*list, args[2], *search);
  if (!search->count) {
    return found.empty() ? reply.null() : reply.integer(static_cast<int64_t>(found.front()));
  }
  reply.array(found.size());
  for (uint64_t index : found) reply.integer(static_cast<int64_t>(index));
}

void lset(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<ListEdit> list = open_list(keys, args[1], reply);
  if (!list) return;
  if (list->count() == 0) return reply.error(errors::kNoSuchKey);
  const std::optional<int64_t> position = parse_integer(args[2], reply);
  if (!position) return;
  const std::optional<uint64_t> index = index_in(*list, *position);
  if (!index) return reply.error("ERR index out of range");
  list->set(*index, args[3]);
  list->finish();
  reply.ok();
}

std::optional<HandledValue> searched_list(Args args) {
  return HandledValue{.key = args[1], .compared = true};
}

bool check_linsert(Args args, ReplyWriter& reply) {
  if (is_word(args[2], "before") || is_word(args[2], "after")) return true;
  return fail_parsing(errors::kSyntax, reply);
}

// As in Redis, the pivot is the first element that equals it.
void linsert(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (!check_linsert(args, reply)) return;
  std::optional<ListEdit> list = open_list(keys, args[1], reply);
  if (!list) return;
  if (list->count() == 0) return reply.integer(0);
  BulkChange change(keys);
  std::optional<uint64_t> pivot;
  list->for_each(0, [&](uint64_t index, std::string_view element) {
    if (element == args[3]) pivot = index;
    return !pivot && change.read(1 + element.size() / kBytesPerElement);
  });
  if (!pivot && !change.allowed(reply)) return;
  if (!pivot) return reply.integer(-1);
  list->insert(*pivot + (is_word(args[2], "after") ? 1 : 0), args[4]);
  list->finish();
  reply.integer(static_cast<int64_t>(list->count()));
}

void lrem(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<int64_t> count = parse_integer(args[2], reply);
  if (!count) return;
  std::optional<ListEdit> list = open_list(keys, args[1], reply);
  if (!list) return;
  const Side from = *count < 0 ? Side::kRight : Side::kLeft;
  const auto number = static_cast<uint64_t>(*count);
  const uint64_t most = *count < 0 ? 0 - number : *count == 0 ? list->count() : number;
  BulkChange change(keys, 1, args[1].size());
  const uint64_t removed = list->remove(args[3], most, from, change);
  if (!change.allowed(reply)) return;
  list->finish();
  reply.integer(static_cast<int64_t>(removed));
}

// As in Redis, there is an event even if nothing is removed.
void ltrim(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<ListRange> range = parse_list_range(args, reply);
  if (!range) return;
  std::optional<ListEdit> list = open_list(keys, args[1], reply);
  if (!list) return;
  if (list->count() > 0) {
    const ListSection section = section_of(*list, *range);
    if (!list->trim(section.start, section.count)) {
      return reply.error(fmt::format(
          "ERR all other writes would wait too long for this one, so nothing was done: remove at "
          "most {} elements at once",
          keys.size_limits().trimmed_blocks_max));
    }
    list->finish();
  }
  reply.ok();
}

constexpr CommandSpec kListPositionsRows[] = {
    {.name = "llen",
     .arity = 2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RO",
     .group = "list",
     .since = "1.0.0",
     .complexity = "O(1)",
     .summary = "Gives the number of elements of a list",
     .syntax = "key",
     .handler = Read{llen},
     .level = kDataTypes},
    {.name = "lindex",
     .arity = 3,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "list",
     .since = "1.0.0",
     .complexity = "O(sqrt(N)) where N is the number of elements; O(1) at the ends",
     .summary = "Gives the element at a position",
     .syntax = "key index",
     .handler = Read{lindex},
     .level = kDataTypes},
    {.name = "lrange",
     .arity = 4,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "list",
     .since = "1.0.0",
     .complexity = "O(sqrt(S)+N) where S is the number of elements, and N how many are returned",
     .summary = "Gives the elements in a range of positions",
     .syntax = "key start stop:integer",
     .handler = Read{lrange},
     .level = kDataTypes},
    {.name = "lpos",
     .arity = -3,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "list",
     .since = "6.0.6",
     .complexity = "O(N) where N is the number of elements that are compared",
     .summary = "Gives the positions of elements that equal a value",
     .syntax = "key element [RANK rank:integer] [COUNT num-matches:integer] [MAXLEN len:integer]",
     .handler = Read{lpos},
     .level = kDataTypes},
    {.name = "lset",
     .arity = 4,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "list",
     .since = "1.0.0",
     .complexity = "O(sqrt(N)) where N is the number of elements; O(1) at the ends",
     .summary = "Replaces the element at a position",
     .syntax = "key index element",
     .handler = Write{lset},
     .level = kDataTypes},
    {.name = "linsert",
     .arity = 5,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kOneKey,
     .key_flags = "RW insert",
     .group = "list",
     .since = "2.2.0",
     .complexity = "O(N) where N is the number of elements up to the pivot",
     .summary = "Adds an element before or after the first one that equals the pivot",
     .syntax = "key <BEFORE | AFTER> pivot element",
     .handler = Write{linsert, searched_list},
     .check = check_linsert,
     .level = kDataTypes},
    {.name = "lrem",
     .arity = 4,
     .flags = kFlagWrite,
     .keys = kOneKey,
     .key_flags = "RW delete",
     .group = "list",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of elements",
     .summary = "Removes elements that equal a value",
     .syntax = "key count element",
     .handler = Write{lrem, searched_list},
     .check = check_integer<2>,
     .level = kDataTypes},
    {.name = "ltrim",
     .arity = 4,
     .flags = kFlagWrite,
     .keys = kOneKey,
     .key_flags = "RW delete",
     .group = "list",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of elements that are removed",
     .summary = "Removes all elements outside of a range of positions",
     .syntax = "key start stop:integer",
     .handler = Write{ltrim},
     .check = parses<parse_list_range>,
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> list_positions_commands() {
  return kListPositionsRows;
}

}  // namespace kvorum::command
