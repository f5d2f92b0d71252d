#include "state/collection/stream_group.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "state/collection/due_work.h"
#include "state/collection/row_batch.h"
#include "state/memory/portions.h"
#include "state/memory/unpaid_reads.h"

namespace kvorum::command {
namespace {

constexpr char kGroups = 'g';
constexpr char kGroupRows = 'r';
constexpr char kNames = 'c';
constexpr char kConsumers = 'n';
constexpr char kPending = 'p';
constexpr char kPendingOf = 'q';
constexpr char kPendingByTime = 't';
constexpr std::string_view kUnindexed = "u";

NumberBytes group_prefix(uint32_t number) {
  return NumberBytes::u32_be(number);
}

PendingEntry read_pending(std::string_view row) {
  ByteReader reader(row);
  PendingEntry entry;
  entry.consumer = reader.u32_be();
  entry.delivered = reader.varint();
  entry.deliveries = reader.varint();
  if (!reader.done()) entry.rank = reader.varint();
  CHECK(reader.done(), "a pending entry that cannot be read");
  return entry;
}

// Whether XDEL may have removed entries after this one.
bool has_gap_after(const Stream::Head& stream, StreamId id) {
  return stream.length > 0 && stream.max_deleted != StreamId{} && id <= stream.max_deleted;
}

}  // namespace

std::optional<int64_t> entries_up_to(const Stream::Head& stream, StreamId id) {
  const auto added = static_cast<int64_t>(stream.added);
  const auto length = static_cast<int64_t>(stream.length);
  if (added == 0) return 0;
  if (length == 0 && id <= stream.last) return added;
  if (id != StreamId{} && id < stream.max_deleted) return std::nullopt;
  if (id == stream.last) return added;
  if (id > stream.last) return std::nullopt;
  const bool whole = stream.max_deleted == StreamId{} || stream.max_deleted < stream.first;
  if (!whole || id > stream.first) return std::nullopt;
  return added - length + (id == stream.first ? 1 : 0);
}

std::optional<StreamGroup> StreamGroup::find(Stream& stream, std::string_view name) {
  const std::optional<std::string_view> state = stream.body().find(kGroups, name);
  if (!state) return std::nullopt;
  StreamGroup group(stream.body(), name);
  group.read_state(*state);
  return group;
}

StreamGroup StreamGroup::create(StreamWriter& stream, std::string_view name) {
  StreamGroup group(stream.body(), name);
  group.number_ = stream.add_group();
  return group;
}

void StreamGroup::destroy(Keyspace& keys, StreamEdit& stream, std::string_view name) {
  const std::optional<StreamGroup> group = find(stream, name);
  if (!group) return;
  Body& body = stream.body();
  abandon_rows(keys, body.row(kGroupRows, group_prefix(group->number_)),
               body.row(kGroupRows, group_prefix(group->number_ + 1)));
  body.erase(kGroups, name);
  stream.remove_group();
}

void StreamGroup::for_each(Stream& stream, const Visit& visit) {
  Body& body = stream.body();
  body.for_each(kGroups, {}, [&](std::string_view name, std::string_view state) {
    StreamGroup group(body, name);
    group.read_state(state);
    visit(group.name_, group);
    return true;
  });
}

void StreamGroup::read_state(std::string_view state) {
  ByteReader reader(state);
  number_ = static_cast<uint32_t>(reader.varint());
  last_ = read_stream_id(reader);
  const uint64_t read = reader.varint();
  if (read != 0) read_ = static_cast<int64_t>(read - 1);
  pending_ = reader.varint();
  consumers_ = reader.varint();
  consumers_made_ = static_cast<uint32_t>(reader.varint());
  if (!reader.done()) next_rank_ = reader.varint();
  has_time_index_ = has_ranks() && reader.done();
  CHECK(reader.ok() && (reader.done() || reader.rest() == kUnindexed),
        "a group that cannot be read");
}

void StreamGroup::save() {
  std::string state;
  ByteWriter writer(state);
  writer.varint(number_);
  write_stream_id(writer, last_);
  writer.varint(read_ ? static_cast<uint64_t>(*read_) + 1 : 0);
  writer.varint(pending_);
  writer.varint(consumers_);
  writer.varint(consumers_made_);
  if (has_ranks()) writer.varint(next_rank_);
  if (has_ranks() && !has_time_index_) writer.raw(kUnindexed);
  body_.put(kGroups, name_, state);
  for (auto& [number, cached] : cache_) {
    if (!std::exchange(cached.changed, false)) continue;
    std::string value;
    ByteWriter row(value);
    row.varint(cached.consumer.seen);
    row.varint(cached.consumer.active);
    row.varint(cached.consumer.pending);
    row.raw(cached.lacks_name ? stored_name_of(number) : cached.consumer.name);
    body_.put(kGroupRows, consumer_row(kConsumers, number), value);
  }
}

void StreamGroup::set_progress(StreamId last, std::optional<int64_t> read) {
  last_ = last;
  read_ = read;
}

void StreamGroup::pass(const Stream::Head& stream, StreamId id) {
  if (id <= last_) return;
  if (read_ && last_ >= stream.first && !has_gap_after(stream, last_)) {
    ++*read_;
  } else if (stream.added > 0) {
    read_ = entries_up_to(stream, id);
  }
  last_ = id;
}

std::optional<int64_t> StreamGroup::lag(const Stream::Head& stream, FeatureLevel level) const {
  if (stream.added == 0) return 0;
  const bool all_unread = stream.length == 0 || std::max(last_, stream.max_deleted) < stream.first;
  if (all_unread && level.has_later_options()) return static_cast<int64_t>(stream.length);
  const std::optional<int64_t> read =
      read_ && !has_gap_after(stream, last_) ? read_ : entries_up_to(stream, last_);
  if (!read) return std::nullopt;
  const int64_t unread = static_cast<int64_t>(stream.added) - *read;
  return level.has_later_options() ? std::max<int64_t>(unread, 0) : unread;
}

Joined StreamGroup::row(char part, std::string_view key) const {
  return Joined(group_prefix(number_), NumberBytes::u8(part), key);
}

Joined StreamGroup::consumer_row(char part, uint32_t consumer) const {
  return row(part, NumberBytes::u32_be(consumer));
}

Joined StreamGroup::pending_row_of(uint32_t consumer, StreamId id) const {
  return Joined(consumer_row(kPendingOf, consumer), row_of(id));
}

// After a failure, a transaction reads nothing. It is repeated, so an empty consumer does no harm.
StreamGroup::Cached& StreamGroup::cached(uint32_t number) {
  const auto [found, added] = cache_.try_emplace(number);
  if (!added) return found->second;
  const std::optional<std::string_view> row =
      body_.find(kGroupRows, consumer_row(kConsumers, number));
  if (!row) return found->second;
  ByteReader reader(*row);
  StreamConsumer& consumer = found->second.consumer;
  consumer.seen = reader.varint();
  consumer.active = reader.varint();
  consumer.pending = reader.varint();
  CHECK(reader.ok(), "a consumer that cannot be read");
  // One command may take entries from any number of consumers.
  constexpr size_t kKeptNameBytesMax = 128;
  found->second.lacks_name = reader.rest().size() > kKeptNameBytesMax;
  if (!found->second.lacks_name) consumer.name = reader.rest();
  return found->second;
}

std::string StreamGroup::stored_name_of(uint32_t consumer) {
  const UnpaidReads unpaid(body_.keys());
  ByteReader reader(body_.find(kGroupRows, consumer_row(kConsumers, consumer)).value_or(""));
  for (int number = 0; number < 3; ++number) reader.varint();  // seen, active, pending
  return std::string(reader.rest());
}

const StreamConsumer& StreamGroup::consumer(uint32_t number) {
  Cached& entry = cached(number);
  if (std::exchange(entry.lacks_name, false)) entry.consumer.name = stored_name_of(number);
  return entry.consumer;
}

StreamConsumer& StreamGroup::edit_consumer(uint32_t number) {
  Cached& entry = cached(number);
  entry.changed = true;
  return entry.consumer;
}

std::optional<uint32_t> StreamGroup::find_consumer(std::string_view name) {
  const std::optional<std::string_view> number = body_.find(kGroupRows, row(kNames, name));
  return number ? std::optional(get_u32_be(number->data())) : std::nullopt;
}

uint32_t StreamGroup::add_consumer(std::string_view name, UnixMillis now) {
  const uint32_t number = consumers_made_++;
  ++consumers_;
  body_.put(kGroupRows, row(kNames, name), NumberBytes::u32_be(number));
  cache_[number] = {{std::string(name), now, 0, 0}, true};
  return number;
}

void StreamGroup::remove_consumer(uint32_t number) {
  const Joined prefix = consumer_row(kPendingOf, number);
  body_.for_each(kGroupRows, prefix, [&](std::string_view key, std::string_view) {
    if (!key.starts_with(prefix)) return false;
    if (has_time_index_) return erase_pending(stream_id_in(key.substr(prefix.view().size())));
    const Joined pending_row = row(kPending, key.substr(prefix.view().size()));
    body_.erase(kGroupRows, key);
    body_.erase(kGroupRows, pending_row);
    --pending_;
    return true;
  });
  body_.erase(kGroupRows, row(kNames, consumer(number).name));
  body_.erase(kGroupRows, consumer_row(kConsumers, number));
  cache_.erase(number);
  --consumers_;
}

void StreamGroup::for_each_consumer(const VisitConsumer& visit) {
  const Joined names = row(kNames);
  body_.for_each(kGroupRows, names, [&](std::string_view key, std::string_view value) {
    if (!key.starts_with(names)) return false;
    const uint32_t number = get_u32_be(value.data());
    visit(number, consumer(number));
    return true;
  });
}

void StreamGroup::for_each_busy_consumer(const VisitConsumer& visit) {
  const Joined joined = row(kPendingOf);
  const std::string_view prefix = joined;
  const auto first_from = [&](uint32_t from) {
    uint32_t found = kNoConsumer;
    body_.for_each(kGroupRows, consumer_row(kPendingOf, from),
                   [&](std::string_view key, std::string_view) {
                     if (key.starts_with(prefix)) found = get_u32_be(key.data() + prefix.size());
                     return false;
                   });
    return found;
  };
  std::vector<std::pair<std::string_view, uint32_t>> by_name;
  for (uint32_t number = first_from(0); number != kNoConsumer; number = first_from(number + 1)) {
    by_name.emplace_back(consumer(number).name, number);
  }
  std::ranges::sort(by_name);
  for (const auto& [name, number] : by_name) visit(number, consumer(number));
}

std::optional<PendingEntry> StreamGroup::find_pending(StreamId id) {
  const std::optional<std::string_view> entry = body_.find(kGroupRows, row(kPending, row_of(id)));
  return entry ? std::optional(read_pending(*entry)) : std::nullopt;
}

void StreamGroup::put_pending(StreamId id, const PendingEntry& entry) {
  const std::optional<PendingEntry> old = find_pending(id);
  if (!old) ++pending_;
  if (!old || old->consumer != entry.consumer) {
    if (old) {
      body_.erase(kGroupRows, pending_row_of(old->consumer, id));
      --edit_consumer(old->consumer).pending;
    }
    body_.put(kGroupRows, pending_row_of(entry.consumer, id), {});
    ++edit_consumer(entry.consumer).pending;
  }
  std::string value;
  ByteWriter writer(value);
  writer.u32_be(entry.consumer);
  writer.varint(entry.delivered);
  writer.varint(entry.deliveries);
  if (has_time_index_) {
    if (old) erase_time_row(id, *old);
    body_.put(kGroupRows, time_row(id, {.delivered = entry.delivered, .rank = next_rank_}), {});
  }
  if (has_ranks()) writer.varint(next_rank_++);
  body_.put(kGroupRows, row(kPending, row_of(id)), value);
}

bool StreamGroup::erase_pending(StreamId id) {
  const std::optional<PendingEntry> entry = find_pending(id);
  if (!entry) return false;
  body_.erase(kGroupRows, row(kPending, row_of(id)));
  body_.erase(kGroupRows, pending_row_of(entry->consumer, id));
  if (has_time_index_) erase_time_row(id, *entry);
  --edit_consumer(entry->consumer).pending;
  --pending_;
  return true;
}

void StreamGroup::for_each_pending(StreamId from, const VisitPending& visit) {
  const Joined prefix = row(kPending);
  body_.for_each(
      kGroupRows, row(kPending, row_of(from)), [&](std::string_view key, std::string_view value) {
        return key.starts_with(prefix) &&
               visit(stream_id_in(key.substr(prefix.view().size())), read_pending(value));
      });
}

void StreamGroup::for_each_pending_of(uint32_t consumer, StreamId from, const VisitPending& visit) {
  const Joined prefix = consumer_row(kPendingOf, consumer);
  body_.for_each(kGroupRows, pending_row_of(consumer, from),
                 [&](std::string_view key, std::string_view) {
                   if (!key.starts_with(prefix)) return false;
                   const StreamId id = stream_id_in(key.substr(prefix.view().size()));
                   const std::optional<PendingEntry> entry = find_pending(id);
                   return entry && visit(id, *entry);
                 });
}

StreamId StreamGroup::last_pending() {
  StreamId last;
  body_.for_each_back(kGroupRows, row(kPending + 1), [&](std::string_view key, std::string_view) {
    last = stream_id_in(key.substr(row(kPending).view().size()));
    return false;
  });
  return last;
}

Joined StreamGroup::time_row(StreamId id, const PendingEntry& entry) const {
  return Joined(row(kPendingByTime), NumberBytes::u64_be(entry.delivered),
                NumberBytes::u64_be(entry.rank), row_of(id));
}

void StreamGroup::erase_time_row(StreamId id, const PendingEntry& entry) {
  const Joined key = time_row(id, entry);
  if (body_.find(kGroupRows, key)) body_.erase(kGroupRows, key);
}

void StreamGroup::need_time_index() {
  if (std::exchange(has_time_index_, true)) return;
  if (!has_ranks()) next_rank_ = 1;
  RowBatch rows(RowBatch::Action::kPut);
  for_each_pending({}, [&](StreamId id, const PendingEntry& entry) {
    rows.add(body_, body_.row_key(kGroupRows, time_row(id, entry)));
    return true;
  });
  rows.flush(body_);
}

void StreamGroup::release(StreamId id, uint64_t deliveries) {
  if (!body_.keys().feature_level().has_ranks_without_index()) need_time_index();
  if (!has_ranks()) next_rank_ = 1;
  put_pending(id, {.consumer = kNoConsumer, .deliveries = deliveries});
}

StreamGroup::Idle StreamGroup::find_idle(Stream& stream, UnixMillis now, uint64_t idle_ms,
                                         uint64_t most) {
  need_time_index();
  Idle idle;
  for_each_maybe_idle(now, idle_ms, [&](StreamId id) {
    if (stream.contains(id)) {
      if (idle.count++ < kPortionBytesMax / kStreamIdBytes) idle.first.push_back(id);
    } else if (const std::optional<PendingEntry> entry = find_pending(id)) {
      erase_time_row(id, *entry);  // otherwise every later search would pass it again
    }
    return idle.count < most;
  });
  return idle;
}

// A claimed entry moves within the index by time, and gets a new rank there.
void StreamGroup::claim_idle(Stream& stream, const Idle& idle,
                             const FunctionRef<void(StreamId)>& claim) {
  const uint64_t first_new_rank = next_rank_;
  for (const StreamId id : idle.first) claim(id);
  uint64_t left = idle.count - idle.first.size();
  if (left == 0) return;
  UnpaidReads unpaid(body_.keys());
  const Joined prefix = row(kPendingByTime);
  body_.for_each(kGroupRows, prefix, [&](std::string_view key, std::string_view) {
    if (!key.starts_with(prefix)) return false;
    const uint64_t rank = get_u64_be(key.data() + prefix.view().size() + sizeof(UnixMillis));
    const StreamId id = stream_id_in(key.substr(key.size() - kStreamIdBytes));
    if (rank >= first_new_rank || !stream.contains(id)) return true;
    return unpaid.except([&] {
      claim(id);
      return --left > 0 && !body_.keys().failed();
    });
  });
}

void StreamGroup::for_each_maybe_idle(UnixMillis now, uint64_t idle_ms,
                                      const FunctionRef<bool(StreamId)>& visit) {
  if (!has_time_index_) {
    return for_each_pending({}, [&](StreamId id, const PendingEntry&) { return visit(id); });
  }
  const Joined prefix = row(kPendingByTime);
  body_.for_each(kGroupRows, prefix, [&](std::string_view key, std::string_view) {
    if (!key.starts_with(prefix)) return false;
    const PendingEntry entry{.delivered = get_u64_be(key.data() + prefix.view().size())};
    return entry.idle_ms(now) >= idle_ms &&
           visit(stream_id_in(key.substr(key.size() - kStreamIdBytes)));
  });
}

}  // namespace kvorum::command
