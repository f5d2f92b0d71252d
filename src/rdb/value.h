// The values that a DUMP payload can hold, independent of how they are stored.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace kvorum::rdb {

using String = std::string;

struct List {
  std::vector<std::string> elements;
  bool operator==(const List&) const = default;
};

// The members are distinct.
struct Set {
  std::vector<std::string> members;
  bool operator==(const Set&) const = default;
};

struct Field {
  std::string name;
  std::string value;
  uint64_t deadline = 0;  // in Unix milliseconds; 0: none
  bool operator==(const Field&) const = default;
};
// The names are distinct.
struct Hash {
  std::vector<Field> fields;
  bool operator==(const Hash&) const = default;
};

struct Scored {
  double score = 0;  // never NaN
  std::string member;
  auto operator<=>(const Scored&) const = default;
};
// Ascending by score, then by member. The members are distinct.
struct SortedSet {
  std::vector<Scored> members;
  bool operator==(const SortedSet&) const = default;
};

struct StreamId {
  uint64_t ms = 0;
  uint64_t seq = 0;
  auto operator<=>(const StreamId&) const = default;
};

struct StreamEntry {
  StreamId id;
  std::vector<std::pair<std::string, std::string>> fields;
  bool operator==(const StreamEntry&) const = default;
};

// An entry that was delivered to a consumer but not acknowledged. Its stream may have lost it.
struct Pending {
  StreamId id;
  int64_t delivered_ms = 0;  // Unix time
  uint64_t deliveries = 0;
  bool operator==(const Pending&) const = default;
};

struct Consumer {
  std::string name;
  int64_t seen_ms = 0;           // Unix time
  int64_t active_ms = 0;         // Unix time; -1: never
  std::vector<Pending> pending;  // ascending by id
  bool operator==(const Consumer&) const = default;
};

// The names of consumers are distinct, and an entry is pending for only one of them.
struct Group {
  std::string name;
  StreamId last_delivered;
  std::optional<uint64_t> entries_read;  // nullopt: unknown
  std::vector<Consumer> consumers;
  bool operator==(const Group&) const = default;
};

struct Stream {
  std::vector<StreamEntry> entries;  // ascending by id
  StreamId last_id;                  // at or after the last entry
  StreamId max_deleted_id;
  uint64_t entries_added = 0;
  std::vector<Group> groups;  // with distinct names
  bool operator==(const Stream&) const = default;
};

using Value = std::variant<String, List, Set, Hash, SortedSet, Stream>;

// For a reader that must not hold a large value. Whenever the elements that were read take
// `bytes_max`, `take` gets them as a value of their own, and returns whether to go on. Only the
// last part of a stream has more than entries. Names are only known to be distinct within a part,
// and a sorted set is only in order within a part.
struct Parts {
  size_t bytes_max = 0;
  std::function<bool(const Value& part)> take;
};

// Every string in the value: elements, names, …
void for_each_string(const Value& value, const std::function<void(std::string_view)>& visit);

}  // namespace kvorum::rdb
