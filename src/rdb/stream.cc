// Streams. The parts in brackets exist since the given type.
//
//   stream   = nodes count:length last:id [kStream2 first:id deleted:id added:length]
//              groups:length group* [kStream4 producers]
//   id       = ms:length seq:length
//   group    = name:string last:id [kStream2 read:length]          read 2^64 - 1: unknown
//              pending:length (id:16 delivered:i64le deliveries:length)*
//              consumers:length consumer* [kStream5 released:length id:16*]
//   consumer = name:string seen:i64le [kStream3 active:i64le] pending:length id:16*
//   producers = seconds:length size:length count:length producer* added:length duplicates:length
//   producer  = name:string count:length (message:string id)*
#include <algorithm>

#include "rdb/stream_nodes.h"
#include "rdb/types.h"
#include "rdb/value_writer.h"

namespace kvorum::rdb {
namespace {

StreamId read_id(Reader& reader) {
  StreamId id;
  id.ms = reader.length();
  id.seq = reader.length();
  return id;
}

int64_t read_time(Reader& reader) {
  return static_cast<int64_t>(reader.u64_le());
}

struct GroupPending {
  Pending entry;
  bool taken = false;
};

std::vector<GroupPending> read_pending(Reader& reader) {
  std::vector<GroupPending> pending;
  const uint64_t count = reader.count();
  for (uint64_t i = 0; i < count && reader.claim(kElementBytes); ++i) {
    Pending entry;
    entry.id = read_raw_id(reader);
    entry.delivered_ms = read_time(reader);
    entry.deliveries = reader.length();
    reader.expect(pending.empty() || pending.back().entry.id < entry.id);
    pending.push_back({entry});
  }
  return pending;
}

// Reads ids. Each must be pending in the group, and must not have been taken before.
std::vector<Pending> take_pending(std::vector<GroupPending>& pending, Reader& reader) {
  std::vector<Pending> taken;
  const uint64_t count = reader.count();
  for (uint64_t i = 0; i < count && reader.claim(kElementBytes); ++i) {
    const StreamId id = read_raw_id(reader);
    const auto found = std::ranges::lower_bound(
        pending, id, {}, [](const GroupPending& other) { return other.entry.id; });
    if (found == pending.end() || found->entry.id != id || found->taken) {
      reader.fail();
      break;
    }
    found->taken = true;
    taken.push_back(found->entry);
  }
  return taken;
}

Consumer read_consumer(Type type, std::vector<GroupPending>& pending, Reader& reader) {
  Consumer consumer;
  consumer.name = reader.string();
  consumer.seen_ms = read_time(reader);
  consumer.active_ms = type >= Type::kStream3 ? read_time(reader) : consumer.seen_ms;
  consumer.pending = take_pending(pending, reader);
  reader.expect(std::ranges::is_sorted(consumer.pending, {}, &Pending::id));
  return consumer;
}

// A Group holds the entries that XNACK has released as delivered at time 0 to the consumer with the
// empty name. Unlike kStream5, that form can be written for Redis 7 and Valkey.
void add_released(const std::vector<Pending>& released, Group& group) {
  if (released.empty()) return;
  auto holder = std::ranges::find(group.consumers, std::string(), &Consumer::name);
  if (holder == group.consumers.end()) {
    holder = group.consumers.emplace(group.consumers.begin());
    holder->active_ms = -1;
  }
  for (const Pending& entry : released) holder->pending.push_back({entry.id, 0, entry.deliveries});
  std::ranges::sort(holder->pending, {}, &Pending::id);
}

// What XADD with IDMP remembers to recognize duplicates.
void drop_producers(Reader& reader) {
  reader.length();
  reader.length();
  for (uint64_t producers = reader.count(); producers > 0 && reader.ok(); --producers) {
    reader.string();
    for (uint64_t messages = reader.count(); messages > 0 && reader.ok(); --messages) {
      reader.string();
      read_id(reader);
    }
  }
  reader.length();
  reader.length();
}

// Redis 7 began to count the entries that a group has read. For older streams, it knows the number
// only at both ends.
std::optional<uint64_t> estimate_read(const Stream& stream, StreamId first, StreamId id) {
  if (stream.entries.empty() || id < first) return 0;
  if (id == stream.last_id) return stream.entries_added;
  if (id == first) return 1;
  return std::nullopt;
}

Group read_group(Type type, const Stream& stream, StreamId first, Reader& reader) {
  Group group;
  group.name = reader.string();
  group.last_delivered = read_id(reader);
  if (type == Type::kStream1) {
    group.entries_read = estimate_read(stream, first, group.last_delivered);
  } else if (const uint64_t read = reader.length(); read != kUnknownEntriesRead) {
    group.entries_read = read;
  }
  std::vector<GroupPending> pending = read_pending(reader);
  std::vector<std::string_view> names;
  const uint64_t count = reader.count();
  for (uint64_t i = 0; i < count && reader.claim(2 * kElementBytes); ++i) {
    group.consumers.push_back(read_consumer(type, pending, reader));
  }
  if (type == Type::kStream5) add_released(take_pending(pending, reader), group);
  for (const Consumer& consumer : group.consumers) names.emplace_back(consumer.name);
  reader.expect(are_distinct(names) && std::ranges::all_of(pending, &GroupPending::taken));
  return group;
}

void write_group(const Group& group, ValueWriter& writer) {
  writer.group(group.name, group.last_delivered, group.entries_read);
  std::vector<Pending> pending;
  for (const Consumer& consumer : group.consumers) {
    pending.insert(pending.end(), consumer.pending.begin(), consumer.pending.end());
  }
  std::ranges::sort(pending, {}, &Pending::id);
  writer.count(pending.size());
  for (const Pending& entry : pending) writer.pending(entry);
  writer.count(group.consumers.size());
  for (const Consumer& consumer : group.consumers) {
    writer.consumer(consumer.name, consumer.seen_ms);
    writer.count(consumer.pending.size());
    for (const Pending& entry : consumer.pending) writer.pending_id(entry.id);
  }
}

}  // namespace

Stream read_stream(Type type, Reader& reader) {
  Stream stream;
  StreamNodes nodes = read_stream_nodes(reader);
  stream.entries = std::move(nodes.entries);
  const uint64_t count = reader.length();
  stream.last_id = read_id(reader);
  stream.entries_added = count;
  if (type != Type::kStream1) {
    read_id(reader);  // the first entry's
    stream.max_deleted_id = read_id(reader);
    stream.entries_added = reader.length();
  }
  reader.expect(count == nodes.count && stream.entries_added >= count &&
                (count == 0 || stream.entries.back().id <= stream.last_id));
  std::vector<std::string_view> names;
  const uint64_t groups = reader.count();
  for (uint64_t i = 0; i < groups && reader.claim(2 * kElementBytes); ++i) {
    stream.groups.push_back(read_group(type, stream, nodes.first, reader));
  }
  if (type >= Type::kStream4) drop_producers(reader);
  for (const Group& group : stream.groups) names.emplace_back(group.name);
  reader.expect(are_distinct(names));
  return stream;
}

void write(const Stream& stream, std::string& out) {
  write_type(Type::kStream2, out);
  ValueWriter writer(out);
  const size_t nodes_at = out.size();
  std::string length;
  write_length(write_stream_nodes(stream.entries, out), length);
  out.insert(nodes_at, length);
  writer.totals({.entries = stream.entries.size(),
                 .last_id = stream.last_id,
                 .first_id = stream.entries.empty() ? StreamId() : stream.entries.front().id,
                 .max_deleted_id = stream.max_deleted_id,
                 .entries_added = stream.entries_added,
                 .groups = stream.groups.size()});
  for (const Group& group : stream.groups) write_group(group, writer);
}

}  // namespace kvorum::rdb
