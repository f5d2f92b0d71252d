// SORT and SORT_RO, for lists, sets and sorted sets.
#include <algorithm>
#include <limits>

#include "command/strings/string_access.h"
#include "command/types/arguments.h"
#include "command/types/sorter.h"
#include "state/collection/bulk_change.h"
#include "state/collection/list.h"

namespace kvorum::command {

namespace {

// A string of this size takes about as long to read as an element.
constexpr uint64_t kBytesPerRead = 128;

void sort_ro(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<SortOptions> options = parse_sort(args, false, reply);
  if (!options) return;
  uint64_t room =
      reply.buffer_bytes_max() - std::min(reply.buffer().size(), reply.buffer_bytes_max());
  const uint64_t item_bytes = keys.size_limits().sorted_element_bytes;
  const Sorter::MayRead may_read = [&](uint64_t bytes) {
    const uint64_t held = bytes + item_bytes;
    if (held > room) {
      reply.leave_out();
      return false;
    }
    room -= held;
    return spend_elements(keys, 1 + bytes / kBytesPerRead, reply);
  };
  // What `may_read` allows fits into memory.
  Sorter sorter(keys, *options, kNoLimit, reply);
  if (!sorter.load(args[1], may_read)) return;
  const uint64_t values = sorter.count() * std::max<size_t>(options->get.size(), 1);
  const auto begin_reply = [&] {
    constexpr size_t kNullBytes = 5;  // a reply has no shorter element
    if (values > reply.buffer_bytes_max() / kNullBytes) {
      reply.leave_out();
      return false;
    }
    reply.array(values);
    return true;
  };
  std::string buffer;
  sorter.for_each(begin_reply, [&](std::string_view element) {
    if (options->get.empty()) reply.bulk(element);
    for (const SortPattern& pattern : options->get) {
      const StringValue value = pattern.find(keys, element, buffer);
      if (!spend_elements(keys, 1 + value.size() / kBytesPerRead, reply)) return false;
      write_whole_string(value, reply);
    }
    return !reply.incomplete();
  });
}

// Counts what SORT stores for an element. False: it is too much for `change`.
bool count_sorted(Keyspace& keys, const SortOptions& options, std::string_view element,
                  BulkChange& change) {
  if (options.get.empty()) return change.count(element);
  std::string buffer;
  return std::ranges::all_of(options.get, [&](const SortPattern& pattern) {
    const uint64_t bytes = pattern.find(keys, element, buffer).size();
    return change.read(1 + bytes / kBytesPerRead) && change.count(bytes);
  });
}

// False: the transaction has failed. `again`: count_sorted() has looked the values up.
bool add_sorted(Keyspace& keys, const SortOptions& options, std::string_view element, bool again,
                List& list) {
  if (options.get.empty()) list.add(Side::kRight, element);
  std::string buffer;
  std::string copy;
  for (const SortPattern& pattern : options.get) {
    copy.clear();
    (again ? pattern.find_again(keys, element, buffer) : pattern.find(keys, element, buffer))
        .append_to(copy);
    list.add(Side::kRight, copy);
    if (keys.failed()) break;
  }
  return !keys.failed();
}

bool has_expired_row(Keyspace& keys, std::string_view key) {
  const std::optional<storage::KeyHeader> header = keys.keys().header(key);
  return header && keys.due(*header);
}

// SORT with STORE. The table gives other calls to SORT_RO. The result goes into a new body, and its
// key is written last, because it may be the source or match a pattern.
void sort(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<SortOptions> options = parse_sort(args, true, reply);
  if (!options) return;
  BulkChange change(keys);
  const Sorter::MayRead may_read = [&change](uint64_t bytes) {
    return change.read(1 + bytes / kBytesPerRead);
  };
  Sorter sorter(keys, *options, keys.sort_bytes(), reply);
  bool valid = sorter.load(args[1], may_read);
  const std::string_view key = *options->store_at;
  // A script pays for the row of an expired destination if a pattern names it, so the values are
  // then looked up before it is removed.
  const bool counts = change.limited() || (!options->get.empty() && has_expired_row(keys, key));
  if (valid && counts) {
    valid = sorter.for_each(
        [] { return true; },
        [&](std::string_view element) { return count_sorted(keys, *options, element, change); });
  }
  if (!change.allowed(reply) || !valid) return;
  Keyspace::Old old;
  const auto open = [&] {
    old = keys.open_header(key);
    return true;
  };
  List list(keys, {});
  const auto add = [&](std::string_view element) {
    return add_sorted(keys, *options, element, counts, list);
  };
  if (!sorter.for_each(open, add)) return;
  if (list.count() > 0) {
    keys.put(key, old, list.stored(), {.type = ValueType::kList, .event = events::kSortStore});
  } else if (old) {
    keys.remove(key, *old, events::kDel);
  }
  reply.integer(static_cast<int64_t>(list.count()));
}

// With patterns, a call may read values of any size.
std::optional<HandledValue> handled_by_sort(Args args) {
  constexpr uint64_t kBytesFound = 1 << 20;
  const bool finds = std::ranges::any_of(args.subspan(2), [](std::string_view arg) {
    return arg.find('*') != std::string_view::npos;
  });
  return HandledValue{.key = args[1],
                      .bytes_min = finds ? kBytesFound : 0,
                      .elements_max = std::numeric_limits<uint64_t>::max()};
}

constexpr std::string_view kSortComplexity =
    "O(N+M*log(M)) where N is the number of elements, and M the number of returned ones";

constexpr CommandSpec kSortRows[] = {
    {.name = "sort",
     .arity = -2,
     .flags = kFlagWrite | kFlagDenyOom | kFlagMovableKeys,
     .keys = kOneKey,
     .key_flags = "RO access@1;OW update@STORE:2",
     .group = "generic",
     .categories = "@set @sortedset @list @dangerous",
     .since = "1.0.0",
     .complexity = kSortComplexity,
     .summary = "Sorts the elements of a list, set or sorted set, or stores them in their order",
     .syntax = "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] "
               "[ASC | DESC] [ALPHA] [STORE destination]",
     .handler = Write{sort, handled_by_sort},
     .check = parses<parse_sort, true>,
     .find_keys = find_sort_keys,
     .reading_row = "sort_ro",
     .level = kDataTypes},
    {.name = "sort_ro",
     .arity = -2,
     .flags = kFlagReadOnly | kFlagMovableKeys,
     .keys = kOneKey,
     .group = "generic",
     .categories = "@set @sortedset @list @dangerous",
     .since = "7.0.0",
     .complexity = kSortComplexity,
     .summary = "Sorts the elements of a list, set or sorted set",
     .syntax = "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] "
               "[ASC | DESC] [ALPHA]",
     .handler = Read{sort_ro},
     .check = parses<parse_sort, false>,
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> sort_commands() {
  return kSortRows;
}

}  // namespace kvorum::command
