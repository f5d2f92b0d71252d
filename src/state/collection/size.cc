#include "state/collection/size.h"

#include <string_view>

#include "state/collection/elements.h"
#include "state/collection/hash.h"
#include "state/collection/list.h"
#include "state/collection/packed.h"
#include "state/collection/redis_size.h"
#include "state/collection/size_sample.h"
#include "state/collection/sort_key.h"
#include "state/collection/stored.h"
#include "state/collection/stream_group.h"
#include "state/database.h"

namespace kvorum::command {
namespace {

// What a row takes besides its key and value: the body's id, the table, and what the engine adds.
constexpr uint64_t kRowBytes = 16;
// The hash of a member, by which elements are ordered.
constexpr uint64_t kBytesPerPlace = 6;

// The order of members has nothing to do with their sizes, so the first ones are as good as any.
// In a sorted set, each element has a score, and is also a row in the order of scores.
uint64_t set_rows(Keyspace& keys, std::string_view stored, uint64_t samples, bool is_sorted) {
  Elements set(keys, stored);
  SizeSample sample(samples);
  set.for_each([&](std::string_view member, std::string_view) {
    const uint64_t row = kRowBytes + member.size();
    return sample.add(kBytesPerPlace + (is_sorted ? 2 * (row + kScoreBytes) : row));
  });
  return sample.scaled_to(set.count());
}

// A field with a deadline is also a row in the order of deadlines.
uint64_t hash_rows(Keyspace& keys, std::string_view stored, uint64_t samples) {
  Hash hash(keys, stored);
  SizeSample sample(samples);
  hash.for_each_unordered([&sample](std::string_view name, const HashField& field) {
    uint64_t bytes = kRowBytes + kBytesPerPlace + 1 + name.size() + field.value.size();
    if (field.deadline != 0) bytes += kRowBytes + 2 * sizeof(field.deadline) + name.size();
    return sample.add(bytes);
  });
  return sample.scaled_to(hash.count());
}

// Neighbours may have similar sizes, so the sample is from several places.
uint64_t list_rows(Keyspace& keys, std::string_view stored, uint64_t samples) {
  constexpr uint64_t kPlaces = 4;
  List list(keys, stored);
  const uint64_t count = list.count();
  SizeSample all(samples);
  for (uint64_t place = 0; place < kPlaces; ++place) {
    SizeSample near(samples / kPlaces);
    list.for_each(count / kPlaces * place, [&](uint64_t, std::string_view element) {
      const uint64_t bytes = packed_bytes(element);
      return all.add(bytes) && near.add(bytes);
    });
  }
  return all.scaled_to(count);
}

uint64_t group_rows(StreamGroup& group) {
  constexpr uint64_t kPendingBytes = 2 * (kRowBytes + kStreamIdBytes + 3 * sizeof(uint32_t));
  constexpr uint64_t kConsumerBytes = 2 * (kRowBytes + 2 * kStreamIdBytes);
  return kRowBytes + 2 * kStreamIdBytes + group.pending() * kPendingBytes +
         group.consumers() * kConsumerBytes;
}

uint64_t stream_rows(Keyspace& keys, std::string_view stored, uint64_t samples) {
  Stream stream(keys, stored);
  SizeSample all(samples);
  SizeSample first(samples / 2);
  stream.for_each({}, kStreamIdMax, [&](StreamId, std::string_view fields) {
    const uint64_t bytes = kRowBytes + kStreamIdBytes + sizeof(uint32_t) + fields.size();
    return all.add(bytes) && first.add(bytes);
  });
  stream.for_each_back({}, kStreamIdMax, [&all](StreamId, std::string_view fields) {
    return all.add(kRowBytes + kStreamIdBytes + sizeof(uint32_t) + fields.size());
  });
  uint64_t bytes = all.scaled_to(stream.length());
  StreamGroup::for_each(
      stream, [&bytes](std::string_view, StreamGroup& group) { bytes += group_rows(group); });
  return bytes;
}

}  // namespace

uint64_t bytes_of_key_rows(Keyspace& keys, std::string_view key, const storage::Record& record) {
  if (keys.feature_level().has_redis_sizes()) {
    const storage::ValueType type = record.header.type;
    const bool has_rows = type == storage::kChunkedString ||
                          (type != storage::ValueType::kString && read_large(record.value));
    return redis_key_bytes(shown_key(key), record.header) +
           (has_rows ? 0 : redis_value_bytes(keys, record, kSmallBytesMax));
  }
  constexpr uint64_t kKeyOverheadBytes = 64;
  constexpr uint64_t kDeadlineOverheadBytes = 32;
  return 2 * key.size() + record.value.size() + kKeyOverheadBytes +
         (record.header.deadline != 0 ? key.size() + kDeadlineOverheadBytes : 0);
}

uint64_t estimate_element_rows(Keyspace& keys, const storage::Record& record, uint64_t samples) {
  using storage::ValueType;
  const ValueType type = record.header.type;
  if (type == storage::kChunkedString) return StringHead::decode(record.value).size;
  if (type == ValueType::kString || !read_large(record.value)) return 0;
  if (keys.feature_level().has_redis_sizes()) return redis_value_bytes(keys, record, samples);
  switch (type) {
    case ValueType::kString:
      break;
    case ValueType::kList:
      return list_rows(keys, record.value, samples);
    case ValueType::kSet:
    case ValueType::kZset:
      return set_rows(keys, record.value, samples, type == ValueType::kZset);
    case ValueType::kHash:
      return hash_rows(keys, record.value, samples);
    case ValueType::kStream:
      return stream_rows(keys, record.value, samples);
  }
  return 0;
}

}  // namespace kvorum::command
