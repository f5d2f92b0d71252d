#include "state/collection/redis_size.h"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "rdb/listpack.h"
#include "resp/decimal.h"
#include "state/collection/elements.h"
#include "state/collection/list.h"
#include "state/collection/packed.h"
#include "state/collection/size_sample.h"
#include "state/collection/sort_key.h"
#include "state/collection/stream_group.h"

namespace kvorum::command {
namespace {

// The object, the frame of the name, and a pointer in the table of keys.
constexpr uint64_t kRedisKeyBytes = 28;
// The time, and a pointer in the table of deadlines.
constexpr uint64_t kRedisDeadlineBytes = 16;
constexpr uint64_t kRedisFieldDeadlineBytes = 8;

constexpr uint64_t kRedisCompactElementsMax = 1024;
constexpr uint64_t kRedisTableSlotBytes = 8;
constexpr uint64_t kRedisSkipListNodeBytes = 40;

// The flags, the two parts of the id, and the number of parts.
constexpr uint64_t kRedisStreamEntryBytes = 8;
constexpr uint64_t kRedisNodeEntries = 100;
constexpr uint64_t kRedisGroupBytes = 64;
constexpr uint64_t kRedisConsumerBytes = 48;
constexpr uint64_t kRedisPendingBytes = 40;

// An integer may be in an intset.
uint64_t redis_member_bytes(std::string_view member, std::string_view /*value*/) {
  const std::optional<int64_t> integer = resp::parse_integer(member);
  if (!integer) return rdb::listpack_bytes(member);
  if (std::in_range<int16_t>(*integer)) return sizeof(int16_t);
  return std::in_range<int32_t>(*integer) ? sizeof(int32_t) : sizeof(int64_t);
}

uint64_t redis_field_bytes(std::string_view name, std::string_view value) {
  ByteReader field(value);
  const uint64_t deadline_bytes = field.varint() != 0 ? kRedisFieldDeadlineBytes : 0;
  return rdb::listpack_bytes(name) + rdb::listpack_bytes(field.rest()) + deadline_bytes;
}

// A listpack has other scores as text, which may be as short as 0.5.
uint64_t redis_scored_bytes(std::string_view member, std::string_view value) {
  constexpr double kShortScoreMax = 1 << 30;
  constexpr uint64_t kScoreTextBytes = 5;
  const double score = score_of(value);
  const bool is_short = std::abs(score) < kShortScoreMax && score == std::floor(score);
  return rdb::listpack_bytes(member) +
         (is_short ? rdb::listpack_bytes(static_cast<int64_t>(score)) : kScoreTextBytes);
}

// The order of members has nothing to do with their sizes, so the first ones are as good as any.
uint64_t redis_elements_bytes(Elements elements, uint64_t samples,
                              uint64_t (*bytes_of)(std::string_view, std::string_view),
                              uint64_t place_bytes) {
  SizeSample sample(samples);
  elements.for_each([&](std::string_view member, std::string_view value) {
    return sample.add(bytes_of(member, value));
  });
  const uint64_t count = elements.count();
  return sample.scaled_to(count) +
         (count - std::min(count, kRedisCompactElementsMax)) * place_bytes;
}

// Neighbours may have similar sizes, so a sample is from several places.
uint64_t redis_list_bytes(List list, uint64_t samples) {
  const uint64_t count = list.count();
  const uint64_t places = count <= samples ? 1 : 4;
  SizeSample all(samples);
  for (uint64_t place = 0; place < places; ++place) {
    SizeSample near(samples / places);
    list.for_each(count / places * place, [&](uint64_t, std::string_view element) {
      const uint64_t bytes = rdb::listpack_bytes(element);
      return all.add(bytes) && near.add(bytes);
    });
  }
  return all.scaled_to(count);
}

// Measures consecutive entries of a stream. Redis does not repeat the field names of a node's first
// entry. Here, no names count twice in a node, whichever entry is the first.
class RedisStreamNodes {
 public:
  uint64_t bytes_of(std::string_view fields) {
    if (entries_++ % kRedisNodeEntries == 0) known_names_.clear();
    ByteReader entry(fields);
    entry.varint();  // the number of words
    uint64_t name_bytes = 0;
    uint64_t value_bytes = 0;
    uint64_t names = 0;
    for (PackedReader words(entry.rest()); !words.done();) {
      const std::string_view name = words.next();
      name_bytes += rdb::listpack_bytes(name);
      names = names * 3 + place_of_member(name);
      value_bytes += rdb::listpack_bytes(words.next());
    }
    const bool is_known = std::ranges::count(known_names_, names) > 0;
    if (!is_known) known_names_.push_back(names);
    return kRedisStreamEntryBytes + value_bytes + (is_known ? 0 : name_bytes);
  }

 private:
  uint64_t entries_ = 0;
  std::vector<uint64_t> known_names_;  // hashes
};

uint64_t redis_stream_bytes(Stream stream, uint64_t samples) {
  RedisStreamNodes nodes;
  SizeSample all(samples);
  const bool is_whole = stream.length() <= samples;
  SizeSample oldest(is_whole ? samples : samples / 2);
  stream.for_each({}, kStreamIdMax, [&](StreamId, std::string_view fields) {
    const uint64_t bytes = nodes.bytes_of(fields);
    return all.add(bytes) && oldest.add(bytes);
  });
  if (!is_whole) {
    stream.for_each_back({}, kStreamIdMax, [&](StreamId, std::string_view fields) {
      return all.add(nodes.bytes_of(fields));
    });
  }
  uint64_t bytes = all.scaled_to(stream.length());
  StreamGroup::for_each(stream, [&bytes](std::string_view, StreamGroup& group) {
    bytes += kRedisGroupBytes + group.consumers() * kRedisConsumerBytes +
             group.pending() * kRedisPendingBytes;
  });
  return bytes;
}

}  // namespace

uint64_t redis_key_bytes(std::string_view key, const storage::KeyHeader& header) {
  return kRedisKeyBytes + key.size() + (header.deadline != 0 ? kRedisDeadlineBytes : 0);
}

uint64_t redis_value_bytes(Keyspace& keys, const storage::Record& record, uint64_t samples) {
  using storage::ValueType;
  const std::string_view stored = record.value;
  switch (record.header.type) {
    case ValueType::kString:
      // Redis keeps an integer in the object itself.
      return resp::parse_integer(stored) ? 0 : stored.size();
    case ValueType::kList:
      return redis_list_bytes({keys, stored}, samples);
    case ValueType::kSet:
      return redis_elements_bytes({keys, stored}, samples, redis_member_bytes,
                                  kRedisTableSlotBytes);
    case ValueType::kZset:
      return redis_elements_bytes({keys, stored}, samples, redis_scored_bytes,
                                  kRedisSkipListNodeBytes);
    case ValueType::kHash:
      return redis_elements_bytes({keys, stored}, samples, redis_field_bytes, kRedisTableSlotBytes);
    case ValueType::kStream:
      return redis_stream_bytes({keys, stored}, samples);
  }
  return 0;
}

}  // namespace kvorum::command
