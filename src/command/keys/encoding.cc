#include "command/keys/encoding.h"

#include <cstdint>

#include "command/parse.h"
#include "rdb/listpack.h"
#include "state/collection/hash.h"
#include "state/collection/list.h"
#include "state/collection/sorted_set.h"

namespace kvorum::command {

namespace {

std::string_view string_encoding(std::string_view value) {
  // Redis allocates strings up to this length together with their object.
  constexpr size_t kEmbeddedBytesMax = 44;
  if (parse_integer(value)) return "int";
  return value.size() <= kEmbeddedBytesMax ? "embstr" : "raw";
}

// Redis' limits for the compact encoding of hashes.
std::string_view hash_encoding(Keyspace& keys, std::string_view stored) {
  constexpr uint64_t kFieldsMax = 512;
  constexpr size_t kBytesMax = 64;
  const bool expires = due_of(stored) != 0 && keys.feature_level().has_later_options();
  Hash hash(keys, stored);
  bool compact = hash.count() <= kFieldsMax;
  if (!compact) return "hashtable";
  hash.for_each([&compact](std::string_view field, const HashField& found) {
    compact &= field.size() <= kBytesMax && found.value.size() <= kBytesMax;
    return compact;
  });
  if (!compact) return "hashtable";
  return expires ? "listpackex" : "listpack";
}

// Redis' limits for the compact encodings of sets.
std::string_view set_encoding(Keyspace& keys, std::string_view stored) {
  constexpr uint64_t kIntegersMax = 512;
  constexpr uint64_t kMembersMax = 128;
  constexpr size_t kBytesMax = 64;
  Elements set(keys, stored);
  bool integers = set.count() <= kIntegersMax;
  bool compact = set.count() <= kMembersMax;
  set.for_each([&](std::string_view member, std::string_view) {
    integers = integers && parse_integer(member);
    compact = compact && member.size() <= kBytesMax;
    return integers || compact;
  });
  if (integers) return "intset";
  return compact ? "listpack" : "hashtable";
}

// The compact encoding ends when another element could make it longer than 8 KiB.
std::string_view list_encoding(Keyspace& keys, std::string_view stored) {
  constexpr size_t kBytesMax = 8192;
  size_t bytes = rdb::kListpackFrameBytes;
  bool compact = true;
  List(keys, stored).for_each(0, [&](uint64_t, std::string_view element) {
    compact = bytes + element.size() <= kBytesMax;
    bytes += rdb::listpack_bytes(element);
    return compact;
  });
  return compact ? "listpack" : "quicklist";
}

// Redis' limits for the compact encoding of sorted sets.
std::string_view sorted_set_encoding(Keyspace& keys, std::string_view stored) {
  constexpr uint64_t kElementsMax = 128;
  constexpr size_t kBytesMax = 64;
  SortedSet set(keys, stored);
  bool compact = set.count() <= kElementsMax;
  if (!compact) return "skiplist";
  set.for_each({}, [&compact](std::string_view member, double) {
    compact &= member.size() <= kBytesMax;
    return compact;
  });
  return compact ? "listpack" : "skiplist";
}

}  // namespace

std::string_view redis_encoding(Keyspace& keys, const storage::Record& record) {
  using storage::ValueType;
  switch (record.header.type) {
    case ValueType::kString:
      return string_encoding(record.value);
    case ValueType::kList:
      return list_encoding(keys, record.value);
    case ValueType::kSet:
      return set_encoding(keys, record.value);
    case ValueType::kZset:
      return sorted_set_encoding(keys, record.value);
    case ValueType::kHash:
      return hash_encoding(keys, record.value);
    case ValueType::kStream:
      break;
  }
  return "stream";
}

}  // namespace kvorum::command
