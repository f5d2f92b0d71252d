#include "command/keys/dumped_stream.h"

#include <algorithm>
#include <limits>
#include <map>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/feature_level.h"
#include "state/collection/packed.h"
#include "state/collection/stream.h"
#include "state/collection/stream_group.h"

namespace kvorum::command {
namespace {

// What a pending entry takes in a payload: its id twice, a time and a number.
constexpr size_t kPendingBytes = 2 * kStreamIdBytes + sizeof(int64_t) + 1;
constexpr auto kStreamCountMax = static_cast<uint64_t>(std::numeric_limits<int64_t>::max());

rdb::StreamId dumped_id(StreamId id) {
  return {id.ms, id.seq};
}

StreamId stored_id(rdb::StreamId id) {
  return {id.ms, id.seq};
}

// A payload may contain any number.
UnixMillis stored_time(int64_t ms) {
  return static_cast<UnixMillis>(std::max<int64_t>(ms, 0));
}

rdb::StreamEntry dumped_entry(StreamId id, std::string_view fields) {
  rdb::StreamEntry entry{dumped_id(id), {}};
  ByteReader row(fields);
  row.varint();  // the number of words
  for (PackedReader words(row.rest()); !words.done();) {
    std::string name(words.next());
    entry.fields.emplace_back(std::move(name), words.next());
  }
  return entry;
}

std::optional<uint64_t> dumped_entries_read(const StreamGroup& group) {
  const std::optional<int64_t> read = group.read();
  return read ? std::optional(static_cast<uint64_t>(*read)) : std::nullopt;
}

rdb::Pending dumped_pending(StreamId id, const PendingEntry& entry) {
  return {dumped_id(id), static_cast<int64_t>(entry.delivered), entry.deliveries};
}

// Redis 7 needs a consumer for each pending entry. So released entries are written as delivered at
// time 0 to the consumer with the empty name. If there is none, one is added that was never seen.
bool needs_added_holder(StreamGroup& group) {
  return group.released() > 0 && !group.find_consumer("");
}

rdb::Group dumped_group(std::string_view name, StreamGroup& group, DumpAllowance& allowance) {
  rdb::Group dumped;
  dumped.name = name;
  dumped.last_delivered = dumped_id(group.last());
  dumped.entries_read = dumped_entries_read(group);
  std::map<uint32_t, size_t> places;
  places[kNoConsumer] = 0;  // the empty name comes first
  if (needs_added_holder(group)) dumped.consumers.emplace_back().active_ms = -1;
  group.for_each_consumer([&](uint32_t number, const StreamConsumer& consumer) {
    if (!allowance.take(consumer.name.size())) return;
    places[number] = dumped.consumers.size();
    const auto active = static_cast<int64_t>(consumer.active);
    dumped.consumers.push_back({.name = consumer.name,
                                .seen_ms = static_cast<int64_t>(consumer.seen),
                                .active_ms = active == 0 ? -1 : active,
                                .pending = {}});
  });
  group.for_each_pending({}, [&](StreamId id, const PendingEntry& entry) {
    const auto place = places.find(entry.consumer);
    if (place == places.end() || dumped.consumers.empty()) return false;
    if (!allowance.take(kPendingBytes)) return false;
    dumped.consumers[place->second].pending.push_back(dumped_pending(id, entry));
    return true;
  });
  return dumped;
}

void export_consumer(StreamGroup& group, uint32_t number, const StreamConsumer& consumer,
                     rdb::FileWriter& file) {
  const uint64_t released = consumer.name.empty() ? group.released() : 0;
  rdb::ValueWriter& value = file.value();
  value.consumer(consumer.name, static_cast<int64_t>(consumer.seen));
  value.count(consumer.pending + released);
  const auto visit = [&](StreamId id, const PendingEntry& entry) {
    if (entry.consumer == number || entry.released()) value.pending_id(dumped_id(id));
    return file.spill();
  };
  released > 0 ? group.for_each_pending({}, visit) : group.for_each_pending_of(number, {}, visit);
}

void export_group(std::string_view name, StreamGroup& group, rdb::FileWriter& file) {
  rdb::ValueWriter& value = file.value();
  value.group(name, dumped_id(group.last()), dumped_entries_read(group));
  value.count(group.pending());
  group.for_each_pending({}, [&](StreamId id, const PendingEntry& entry) {
    value.pending(dumped_pending(id, entry));
    return file.spill();
  });
  const bool adds_holder = needs_added_holder(group);
  value.count(group.consumers() + (adds_holder ? 1 : 0));
  if (adds_holder) export_consumer(group, kNoConsumer, {}, file);
  group.for_each_consumer([&](uint32_t number, const StreamConsumer& consumer) {
    if (file.spill()) export_consumer(group, number, consumer, file);
  });
}

void put_consumer(StreamGroup& group, const rdb::Consumer& consumer, FeatureLevel level) {
  const auto is_released = [&](const rdb::Pending& entry) {
    return level.has_redis8() && consumer.name.empty() && entry.delivered_ms == 0;
  };
  const bool was_added = consumer.seen_ms == 0 && !consumer.pending.empty() &&
                         std::ranges::all_of(consumer.pending, is_released);
  uint32_t number = kNoConsumer;
  if (!was_added) {
    number = group.add_consumer(consumer.name, stored_time(consumer.seen_ms));
    group.edit_consumer(number).active = stored_time(consumer.active_ms);
  }
  for (const rdb::Pending& entry : consumer.pending) {
    if (is_released(entry)) {
      group.release(stored_id(entry.id), entry.deliveries);
    } else {
      group.put_pending(stored_id(entry.id),
                        {number, stored_time(entry.delivered_ms), entry.deliveries});
    }
  }
}

void put_group(StreamWriter& stream, const rdb::Group& group, FeatureLevel level) {
  StreamGroup stored = StreamGroup::create(stream, group.name);
  std::optional<int64_t> read;
  if (group.entries_read)
    read = static_cast<int64_t>(std::min(*group.entries_read, kStreamCountMax));
  stored.set_progress(stored_id(group.last_delivered), read);
  for (const rdb::Consumer& consumer : group.consumers) put_consumer(stored, consumer, level);
  stored.save();
}

}  // namespace

std::optional<rdb::Value> load_stream(Keyspace& keys, std::string_view stored,
                                      DumpAllowance& allowance) {
  Stream stream(keys, stored);
  rdb::Stream dumped;
  dumped.last_id = dumped_id(stream.head().last);
  dumped.max_deleted_id = dumped_id(stream.head().max_deleted);
  dumped.entries_added = stream.head().added;
  stream.for_each({}, kStreamIdMax, [&](StreamId id, std::string_view fields) {
    if (!allowance.take(fields.size() + kStreamIdBytes)) return false;
    dumped.entries.push_back(dumped_entry(id, fields));
    return true;
  });
  StreamGroup::for_each(stream, [&](std::string_view name, StreamGroup& group) {
    if (allowance.take(name.size())) dumped.groups.push_back(dumped_group(name, group, allowance));
  });
  return dumped;
}

void export_stream(Keyspace& keys, std::string_view stored, rdb::FileWriter& file) {
  Stream stream(keys, stored);
  file.begin_entries();
  stream.for_each({}, kStreamIdMax, [&](StreamId id, std::string_view fields) {
    file.entry(dumped_entry(id, fields), fields.size());
    return file.spill();
  });
  file.end_entries();
  const Stream::Head& head = stream.head();
  file.value().totals({.entries = head.length,
                       .last_id = dumped_id(head.last),
                       .first_id = dumped_id(head.first),
                       .max_deleted_id = dumped_id(head.max_deleted),
                       .entries_added = head.added,
                       .groups = head.groups});
  StreamGroup::for_each(stream, [&](std::string_view name, StreamGroup& group) {
    if (file.spill()) export_group(name, group, file);
  });
}

void put_entries(StreamWriter& writer, const rdb::Stream& stream) {
  std::vector<std::string_view> words;
  for (const rdb::StreamEntry& entry : stream.entries) {
    words.clear();
    for (const auto& [name, value] : entry.fields) words.insert(words.end(), {name, value});
    writer.put(stored_id(entry.id), words);
  }
}

void put_ids_and_groups(StreamWriter& writer, const rdb::Stream& stream, FeatureLevel level) {
  writer.put_ids(stored_id(stream.last_id), std::min(stream.entries_added, kStreamCountMax),
                 stored_id(stream.max_deleted_id));
  for (const rdb::Group& group : stream.groups) put_group(writer, group, level);
}

}  // namespace kvorum::command
