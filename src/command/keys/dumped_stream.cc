#include "command/keys/dumped_stream.h"

#include <algorithm>
#include <limits>
#include <map>
#include <utility>
#include <vector>

#include "base/bytes.h"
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

rdb::Group dumped_group(std::string_view name, StreamGroup& group, DumpAllowance& allowance) {
  rdb::Group dumped;
  dumped.name = name;
  dumped.last_delivered = dumped_id(group.last());
  dumped.entries_read = dumped_entries_read(group);
  std::map<uint32_t, size_t> places;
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
    if (place == places.end() || !allowance.take(kPendingBytes)) return false;
    dumped.consumers[place->second].pending.push_back(dumped_pending(id, entry));
    return true;
  });
  return dumped;
}

void export_group(std::string_view name, StreamGroup& group, rdb::FileWriter& file) {
  rdb::ValueWriter& value = file.value();
  value.group(name, dumped_id(group.last()), dumped_entries_read(group));
  value.count(group.pending());
  group.for_each_pending({}, [&](StreamId id, const PendingEntry& entry) {
    value.pending(dumped_pending(id, entry));
    return file.spill();
  });
  value.count(group.consumers());
  group.for_each_consumer([&](uint32_t number, const StreamConsumer& consumer) {
    if (!file.spill()) return;
    value.consumer(consumer.name, static_cast<int64_t>(consumer.seen));
    value.count(consumer.pending);
    group.for_each_pending_of(number, {}, [&](StreamId id, const PendingEntry&) {
      value.pending_id(dumped_id(id));
      return file.spill();
    });
  });
}

void put_group(StreamWriter& stream, const rdb::Group& group) {
  StreamGroup stored = StreamGroup::create(stream, group.name);
  std::optional<int64_t> read;
  if (group.entries_read)
    read = static_cast<int64_t>(std::min(*group.entries_read, kStreamCountMax));
  stored.set_progress(stored_id(group.last_delivered), read);
  for (const rdb::Consumer& consumer : group.consumers) {
    const uint32_t number = stored.add_consumer(consumer.name, stored_time(consumer.seen_ms));
    stored.edit_consumer(number).active = stored_time(consumer.active_ms);
    for (const rdb::Pending& entry : consumer.pending) {
      stored.put_pending(stored_id(entry.id),
                         {number, stored_time(entry.delivered_ms), entry.deliveries});
    }
  }
  stored.save();
}

}  // namespace

rdb::Stream read_stream(Keyspace& keys, std::string_view stored, DumpAllowance& allowance) {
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

std::string new_stream(Keyspace& keys, const rdb::Stream& stream) {
  StreamWriter writer(keys, {});
  std::vector<std::string_view> words;
  for (const rdb::StreamEntry& entry : stream.entries) {
    words.clear();
    for (const auto& [name, value] : entry.fields) words.insert(words.end(), {name, value});
    writer.put(stored_id(entry.id), words);
  }
  writer.put_ids(stored_id(stream.last_id), std::min(stream.entries_added, kStreamCountMax),
                 stored_id(stream.max_deleted_id));
  for (const rdb::Group& group : stream.groups) put_group(writer, group);
  return writer.stored();
}

}  // namespace kvorum::command
