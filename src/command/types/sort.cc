// SORT and SORT_RO, for lists, sets and sorted sets.
#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <functional>
#include <limits>

#include "command/strings/string_access.h"
#include "command/types/sort_options.h"
#include "state/collection/bulk_change.h"
#include "state/collection/elements.h"
#include "state/collection/list.h"
#include "state/collection/packed.h"
#include "state/collection/sorted_set.h"

namespace kvorum::command {

using storage::Record;

namespace {

// A string of this size takes about as long to read as an element.
constexpr uint64_t kBytesPerRead = 128;

// Called for every string that is read, with its size. False: the call would take too long.
using MayRead = std::function<bool(uint64_t bytes)>;

// Refers to the strings of its Sorter by their positions.
struct SortItem {
  static constexpr size_t kNoWeight = std::numeric_limits<size_t>::max();

  size_t element = 0;
  size_t weight = kNoWeight;  // what BY finds
  double score = 0;           // unless the order is alphabetic
};

struct SortSection {
  uint64_t offset = 0;
  uint64_t count = 0;
};

// What LIMIT selects from so many elements.
SortSection sort_section(const SortOptions& options, uint64_t elements) {
  const auto within = [](int64_t number, uint64_t most) {
    return std::min(static_cast<uint64_t>(std::max<int64_t>(number, 0)), most);
  };
  const uint64_t offset = within(options.offset, elements);
  const uint64_t left = elements - offset;
  return {offset, options.limit < 0 ? left : within(options.limit, left)};
}

std::string text_before_zero(const StringValue& value) {
  std::string text;
  value.for_each_piece(0, value.size(), [&text](uint64_t, std::string_view piece) {
    const size_t zero = piece.find('\0');
    text.append(piece.substr(0, zero));
    return zero == std::string_view::npos;
  });
  return text;
}

class Sorter {
 public:
  Sorter(Keyspace& keys, SortOptions options, MayRead may_read, ReplyWriter& reply)
      : keys_(keys), options_(std::move(options)), may_read_(std::move(may_read)), reply_(reply) {}

  // The selected elements in their order. nullopt: an error reply was written, or it takes too
  // long.
  std::optional<std::vector<SortItem>> run(std::string_view key) {
    const std::optional<Record> record = keys_.find_stored(key);
    if (record && !load(*record)) return std::nullopt;
    if (!sorts()) return std::move(items_);
    if (!weigh()) return std::nullopt;
    const auto precedes = [this](const SortItem& a, const SortItem& b) {
      const int order = options_.descending ? compare(b, a) : compare(a, b);
      return order != 0 ? order < 0 : a.element < b.element;  // equal ones keep their order
    };
    const SortSection section = sort_section(options_, items_.size());
    const auto first = items_.begin() + static_cast<std::ptrdiff_t>(section.offset);
    const auto end = first + static_cast<std::ptrdiff_t>(section.count);
    std::nth_element(items_.begin(), end, items_.end(), precedes);
    if (section.offset > 0) std::nth_element(items_.begin(), first, end, precedes);
    std::sort(first, end, precedes);
    select();
    return std::move(items_);
  }
  std::string_view element(const SortItem& item) const { return elements_.at(item.element); }

 private:
  bool sorts() const { return !options_.by || options_.by->is_variable(); }

  bool load(const Record& record) {
    switch (record.header.type) {
      case ValueType::kList:
        load_list(record.value);
        break;
      case ValueType::kSet:
        load_set(record.value);
        break;
      case ValueType::kZset:
        load_sorted_set(record.value);
        break;
      default:
        reply_.error(errors::kWrongType);
        return false;
    }
    return !too_long_;
  }

  bool add(std::string_view element) {
    too_long_ = !may_read_(element.size());
    if (!too_long_) items_.push_back({.element = elements_.add(element)});
    return !too_long_;
  }

  void load_list(std::string_view stored) {
    List list(keys_, stored);
    SortSection section{0, list.count()};
    if (!sorts()) section = sort_section(options_, list.count());
    if (section.count == 0) return;
    // In the descending order, the section is counted from the end.
    const bool reverse = !sorts() && options_.descending;
    const uint64_t first = reverse ? list.count() - section.offset - section.count : section.offset;
    list.for_each(first, [&](uint64_t, std::string_view element) {
      return add(element) && items_.size() < section.count;
    });
    if (reverse) std::ranges::reverse(items_);
  }

  void load_set(std::string_view stored) {
    // As in Redis, the order of a stored result does not depend on how the set is stored.
    if (!sorts() && options_.store_at) {
      options_.by.reset();
      options_.alphabetic = true;
    }
    Elements set(keys_, stored, Elements::Kind::kSet);
    set.for_each_in_order(
        [this](std::string_view element, std::string_view) { return add(element); });
    if (!sorts()) select();
  }

  void load_sorted_set(std::string_view stored) {
    SortedSet set(keys_, stored);
    SortedRange range;
    if (!sorts()) {
      const SortSection section = sort_section(options_, set.count());
      if (section.count == 0) return;
      range = {.reverse = options_.descending, .offset = section.offset, .limit = section.count};
    }
    set.for_each(range, [this](std::string_view element, double) { return add(element); });
  }

  void select() {
    const SortSection section = sort_section(options_, items_.size());
    items_.resize(section.offset + section.count);
    items_.erase(items_.begin(), items_.begin() + static_cast<std::ptrdiff_t>(section.offset));
  }

  // Finds what the elements are compared by.
  bool weigh() {
    bool are_numbers = true;
    std::string number;
    std::string buffer;
    for (SortItem& item : items_) {
      if (options_.by) {
        const StringValue weight = options_.by->find(keys_, element(item), buffer);
        if (!may_read_(weight.size())) return false;
        if (!weight.exists()) continue;
        if (options_.alphabetic) {
          item.weight = weights_.add(weight.whole(buffer));
        } else {
          number = text_before_zero(weight);
        }
      } else if (!options_.alphabetic) {
        number = element(item);
      }
      if (options_.alphabetic) continue;
      const std::optional<double> score = read_score(number);
      item.score = score.value_or(0);
      are_numbers = are_numbers && score;
    }
    if (!are_numbers) reply_.error("ERR One or more scores can't be converted into double");
    return are_numbers;
  }

  // Accepts everything that Redis does: spaces in front, and any text after a zero byte.
  static std::optional<double> read_score(const std::string& text) {
    char* end = nullptr;
    errno = 0;
    const double score = std::strtod(text.c_str(), &end);
    if (*end != '\0' || errno == ERANGE || std::isnan(score)) return std::nullopt;
    return score;
  }

  int compare(const SortItem& a, const SortItem& b) const {
    if (a.score != b.score) return a.score < b.score ? -1 : 1;
    if (!options_.alphabetic || !options_.by) return element(a).compare(element(b));
    const bool has_a = a.weight != SortItem::kNoWeight;
    const bool has_b = b.weight != SortItem::kNoWeight;
    if (!has_a || !has_b) return int{has_a} - int{has_b};
    return weights_.at(a.weight).compare(weights_.at(b.weight));
  }

  Keyspace& keys_;
  SortOptions options_;
  const MayRead may_read_;
  ReplyWriter& reply_;
  bool too_long_ = false;
  PackedStrings elements_;
  PackedStrings weights_;
  std::vector<SortItem> items_;
};

void sort_ro(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<SortOptions> options = parse_sort(args, false, reply);
  if (!options) return;
  uint64_t room =
      reply.buffer_bytes_max() - std::min(reply.buffer().size(), reply.buffer_bytes_max());
  const uint64_t item_bytes = keys.size_limits().sorted_element_bytes;
  const MayRead may_read = [&](uint64_t bytes) {
    const uint64_t held = bytes + item_bytes;
    if (held > room) {
      reply.leave_out();
      return false;
    }
    room -= held;
    return spend_elements(keys, 1 + bytes / kBytesPerRead, reply);
  };
  Sorter sorter(keys, *options, may_read, reply);
  const auto items = sorter.run(args[1]);
  if (!items) return;
  constexpr size_t kNullBytes = 5;  // a reply has no shorter element
  const size_t values = items->size() * std::max<size_t>(options->get.size(), 1);
  if (values > reply.buffer_bytes_max() / kNullBytes) return reply.leave_out();
  reply.array(values);
  std::string buffer;
  for (const SortItem& item : *items) {
    if (options->get.empty()) reply.bulk(sorter.element(item));
    for (const SortPattern& pattern : options->get) {
      const StringValue value = pattern.find(keys, sorter.element(item), buffer);
      if (!spend_elements(keys, 1 + value.size() / kBytesPerRead, reply)) return;
      write_whole_string(value, reply);
    }
    if (reply.incomplete()) return;
  }
}

bool check_sort(Args args, ReplyWriter& reply) {
  return parse_sort(args, true, reply).has_value();
}

bool check_sort_ro(Args args, ReplyWriter& reply) {
  return parse_sort(args, false, reply).has_value();
}

// Adds what SORT stores for an element. False: it is too much for `change`.
bool collect_sorted(Keyspace& keys, const SortOptions& options, std::string_view element,
                    BulkChange& change, PackedStrings& result) {
  if (options.get.empty()) {
    result.add(element);
    return change.count(element);
  }
  std::string buffer;
  for (const SortPattern& pattern : options.get) {
    const std::string_view value = pattern.find(keys, element, buffer).whole(buffer);
    if (!change.read(1 + value.size() / kBytesPerRead) || !change.count(value)) return false;
    result.add(value);
  }
  return true;
}

// SORT with STORE. The table gives other calls to SORT_RO.
void sort(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<SortOptions> options = parse_sort(args, true, reply);
  if (!options) return;
  BulkChange change(keys);
  const MayRead may_read = [&change](uint64_t bytes) {
    return change.read(1 + bytes / kBytesPerRead);
  };
  Sorter sorter(keys, *options, may_read, reply);
  const auto items = sorter.run(args[1]);
  if (!change.allowed(reply) || !items) return;
  PackedStrings result;
  for (const SortItem& item : *items) {
    if (!collect_sorted(keys, *options, sorter.element(item), change, result)) break;
  }
  if (!change.allowed(reply)) return;
  const std::string_view key = *options->store_at;
  const Keyspace::Old old = keys.open_header(key);
  if (result.count() > 0) {
    List list(keys, {});
    for (PackedReader reader = result.reader(); !reader.done();)
      list.add(Side::kRight, reader.next());
    keys.put(key, old, list.stored(), {.type = ValueType::kList, .event = events::kSortStore});
  } else if (old) {
    keys.remove(key, *old, events::kDel);
  }
  reply.integer(static_cast<int64_t>(result.count()));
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
     .check = check_sort,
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
     .check = check_sort_ro,
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> sort_commands() {
  return kSortRows;
}

}  // namespace kvorum::command
