// XREAD and XREADGROUP.

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "command/handled_value.h"
#include "command/streams/stream_common.h"
#include "command/streams/stream_read_request.h"
#include "state/database.h"

namespace kvorum::command {

using storage::Record;

namespace {

constexpr uint64_t kStepsPerReadEntry = 100;

// What one XREADGROUP may still deliver.
struct DeliveryBudget {
  explicit DeliveryBudget(const SizeLimits& limits)
      : entries(limits.delivered_max), bytes(limits.delivered_bytes_max) {}

  uint64_t entries;
  size_t bytes;

  bool spent() const { return entries == 0 || bytes == 0; }
  void take(size_t entry_bytes) {
    --entries;
    bytes -= std::min(bytes, entry_bytes);
  }
};

// Redis also takes this id for `>`.
constexpr StreamId kUndelivered = kStreamIdMax;

// The ids after which an XREAD reads its streams. nullopt: an error reply was written.
std::optional<std::vector<StreamId>> parse_stream_positions(Keyspace& keys,
                                                            const StreamReadRequest& request,
                                                            ReplyWriter& reply) {
  std::vector<StreamId> positions;
  for (size_t i = 0; i < request.keys.size(); ++i) {
    std::optional<Stream> stream = find_stream(keys, request.keys[i], reply);
    if (!stream) return std::nullopt;
    if (request.ids[i] == "$") {
      positions.push_back(stream->head().last);
      continue;
    }
    if (request.ids[i] == "+" && keys.feature_level().has_redis8()) {
      const StreamId top = stream->length() > 0 ? stream->top() : StreamId{};
      positions.push_back(top.previous().value_or(top));
      continue;
    }
    if (request.ids[i] == ">") {
      reply.error(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
          "<consumer> option.");
      return std::nullopt;
    }
    const std::optional<StreamId> id = parse_id(request.ids[i], reply);
    if (!id) return std::nullopt;
    positions.push_back(*id);
  }
  return positions;
}

// The streams in a reply. In RESP3 it is a map.
class StreamsReply {
 public:
  explicit StreamsReply(ReplyWriter& reply) : reply_(reply), streams_(reply) {}

  // The caller writes the entries.
  ReplyWriter& add(std::string_view key) {
    ReplyWriter& stream = streams_.add();
    if (!is_map()) stream.array(2);
    stream.bulk(shown_key(key));
    return stream;
  }
  void finish() {
    if (streams_.count() == 0) return reply_.null_array();
    is_map() ? streams_.finish_map() : streams_.finish();
  }

 private:
  bool is_map() const { return reply_.protocol() == resp::Protocol::kResp3; }

  ReplyWriter& reply_;
  GrowingArray streams_;
};

void write_streams_after(Keyspace& keys, const StreamReadRequest& request,
                         const std::vector<StreamId>& positions, ReplyWriter& reply) {
  StreamsReply streams(reply);
  for (size_t i = 0; i < request.keys.size(); ++i) {
    const std::optional<Record> record = keys.find_stored(request.keys[i], Keyspace::Miss::kQuiet);
    if (!record || record->header.type != ValueType::kStream) continue;
    Stream stream(keys, record->value);
    if (stream.length() == 0 || stream.top() <= positions[i]) continue;
    ReplyWriter& of_stream = streams.add(request.keys[i]);
    if (of_stream.incomplete()) break;
    GrowingArray entries(of_stream);
    stream.for_each(*positions[i].next(), kStreamIdMax, [&](StreamId id, std::string_view fields) {
      if (!keys.spend(kStepsPerReadEntry)) {
        reply.leave_out();
        return false;
      }
      ReplyWriter& entry = entries.add();
      write_entry(id, fields, entry);
      return entries.count() < request.most && !entry.incomplete();
    });
    entries.finish();
  }
  streams.finish();
}

bool check_xread(Args args, ReplyWriter& reply) {
  return parse_stream_read(args, false, reply).has_value();
}

void xread(Keyspace& keys, Args args, ReplyWriter& reply) {
  const auto request = parse_stream_read(args, false, reply, keys.feature_level());
  if (!request) return;
  const auto positions = parse_stream_positions(keys, *request, reply);
  if (positions) write_streams_after(keys, *request, *positions, reply);
}

std::optional<StreamReadRequest> quiet_request(Args args, bool by_group) {
  std::string unused;
  ReplyWriter reply(unused, resp::Protocol::kResp2);
  return parse_stream_read(args, by_group, reply);
}

std::optional<uint64_t> block_ms(Args args) {
  const auto request = quiet_request(args, is_word(shown_key(args[0]), "xreadgroup"));
  return request ? request->block_ms : std::nullopt;
}

// The arguments, with an id in the place of each `$` and `+`.
std::vector<std::string> with_positions(Keyspace& keys, Args args) {
  std::vector<std::string> words(args.begin(), args.end());
  std::string unused;
  ReplyWriter reply(unused, resp::Protocol::kResp2);
  const std::optional<StreamReadRequest> request = parse_stream_read(args, false, reply);
  if (!request) return words;
  const auto positions = parse_stream_positions(keys, *request, reply);
  if (!positions) return words;
  const size_t ids_at = args.size() - request->ids.size();
  for (size_t i = 0; i < positions->size(); ++i) words[ids_at + i] = (*positions)[i].to_string();
  return words;
}

void xread_later(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<StreamReadRequest> request = parse_stream_read(args, false, reply);
  if (!request) return;
  const auto positions = parse_ids(request->ids, 0, reply);
  if (positions) write_streams_after(keys, *request, *positions, reply);
}

constexpr WaitingRead kXReadWaits{
    .timeout_ms = block_ms, .resumed = with_positions, .run_later = xread_later};

bool check_xreadgroup(Args args, ReplyWriter& reply) {
  return parse_stream_read(args, true, reply).has_value();
}

// One consumer that reads one stream.
class GroupRead {
 public:
  GroupRead(Keyspace& keys, const StreamReadRequest& request, std::string_view key,
            DeliveryBudget& budget)
      : keys_(keys),
        request_(request),
        key_(key),
        budget_(budget),
        stream_(keys, key, keys.open_stored(key)) {}

  void run(StreamId after, StreamsReply& streams) {
    std::optional<StreamGroup> group = StreamGroup::find(stream_, *request_.group);
    if (!group) return;
    consumer_ = open_consumer(keys_, stream_, *group, request_.consumer);
    if (after != kUndelivered) {
      write_history(*group, after, streams.add(key_));
    } else {
      deliver(*group, streams);
    }
    group->save();
    stream_.finish();
  }

 private:
  bool is_full(uint64_t entries) const { return entries >= request_.most || budget_.spent(); }

  // The consumer's own pending entries.
  void write_history(StreamGroup& group, StreamId after, ReplyWriter& reply) {
    GrowingArray entries(reply);
    group.for_each_pending_of(consumer_, *after.next(), [&](StreamId id, PendingEntry pending) {
      bool exists = false;
      stream_.for_each(id, id, [&](StreamId, std::string_view fields) {
        exists = true;
        budget_.take(fields.size());
        write_entry(id, fields, entries.add());
        return false;
      });
      if (exists) {
        pending.deliveries = one_more_delivery(keys_, pending.deliveries);
        pending.delivered = keys_.now();
        group.put_pending(id, pending);
      } else {
        ReplyWriter& entry = entries.add();
        entry.array(2);
        entry.bulk(id.to_string());
        entry.null_array();
        budget_.take(0);
      }
      return !is_full(entries.count());
    });
    entries.finish();
  }

  void deliver(StreamGroup& group, StreamsReply& streams) {
    StreamGroup::Idle idle;
    if (request_.claim_ms) {
      idle = group.find_idle(stream_, keys_.now(), *request_.claim_ms, request_.most);
    }
    const bool has_new = stream_.length() > 0 && stream_.top() > group.last();
    if (idle.count == 0 && !has_new) return;
    GrowingArray entries(streams.add(key_));
    group.claim_idle(stream_, idle, [&](StreamId id) { claim(group, id, entries); });
    if (has_new && !is_full(entries.count())) deliver_new(group, entries);
    entries.finish();
  }

  void write_delivery(StreamId id, std::string_view fields, const PendingEntry& before,
                      ReplyWriter& reply) {
    budget_.take(fields.size());
    if (!request_.claim_ms) return write_entry(id, fields, reply);
    write_entry(id, fields, reply, 2);
    reply.integer(static_cast<int64_t>(before.idle_ms(keys_.now())));
    reply.integer(static_cast<int64_t>(before.deliveries));
  }

  void claim(StreamGroup& group, StreamId id, GrowingArray& entries) {
    const PendingEntry before = group.find_pending(id).value_or(PendingEntry{});
    stream_.for_each(id, id, [&](StreamId, std::string_view fields) {
      write_delivery(id, fields, before, entries.add());
      return false;
    });
    group.put_pending(id, {consumer_, keys_.now(), one_more_delivery(keys_, before.deliveries)});
    group.edit_consumer(consumer_).active = keys_.now();
  }

  void deliver_new(StreamGroup& group, GrowingArray& entries) {
    const StreamId first = *group.last().next();
    stream_.for_each(first, kStreamIdMax, [&](StreamId id, std::string_view fields) {
      write_delivery(id, fields, {.delivered = keys_.now()}, entries.add());
      group.pass(stream_.head(), id);
      if (!request_.acknowledged) {
        group.put_pending(id, {consumer_, keys_.now(), 1});
        group.edit_consumer(consumer_).active = keys_.now();
      }
      return !is_full(entries.count());
    });
  }

  Keyspace& keys_;
  const StreamReadRequest& request_;
  const std::string_view key_;
  DeliveryBudget& budget_;
  StreamEdit stream_;
  uint32_t consumer_ = 0;
};

// The position of a group's read in one stream. nullopt: an error was written.
std::optional<StreamId> group_position(Keyspace& keys, const StreamReadRequest& request, size_t i,
                                       ReplyWriter& reply) {
  const std::optional<Record> record = keys.open_stored(request.keys[i], Keyspace::Miss::kTold);
  if (!check_type(record, ValueType::kStream, reply)) return std::nullopt;
  bool has_group = false;
  if (record) {
    Stream stream(keys, record->value);
    has_group = StreamGroup::find(stream, *request.group).has_value();
  }
  if (!has_group) {
    reply.error(fmt::format(
        "NOGROUP No such key '{}' or consumer group '{}' in XREADGROUP with GROUP option",
        printed_name(shown_key(request.keys[i])), printed_name(*request.group)));
    return std::nullopt;
  }
  if (request.ids[i] == ">") return kUndelivered;
  const bool is_last = request.ids[i] == "+" && keys.feature_level().has_redis8();
  if (request.ids[i] != "$" && !is_last) return parse_id(request.ids[i], reply);
  reply.error(fmt::format(
      "ERR The {0} ID is meaningless in the context of XREADGROUP: you want to read the history of "
      "this consumer by specifying a proper ID, or use the > ID to get new messages. The {0} ID "
      "would just return an empty result set.",
      request.ids[i]));
  return std::nullopt;
}

void xreadgroup(Keyspace& keys, Args args, ReplyWriter& reply) {
  const auto request = parse_stream_read(args, true, reply, keys.feature_level());
  if (!request) return;
  std::vector<StreamId> positions;
  for (size_t i = 0; i < request->keys.size(); ++i) {
    const std::optional<StreamId> position = group_position(keys, *request, i, reply);
    if (!position) return;
    positions.push_back(*position);
  }
  StreamsReply streams(reply);
  DeliveryBudget budget(keys.size_limits());
  for (size_t i = 0; i < request->keys.size() && !budget.spent(); ++i) {
    GroupRead(keys, *request, request->keys[i], budget).run(positions[i], streams);
  }
  streams.finish();
}

// Many entries are judged by the first ones.
uint64_t returned_by_claim_option(UnixMillis now, const StreamReadRequest& request, Stream& stream,
                                  StreamGroup& group) {
  DeliveryBudget budget(kLegacySizeLimits);
  uint64_t entries = 0;
  uint64_t bytes = 0;
  group.for_each_maybe_idle(now, *request.claim_ms, [&](StreamId id) {
    const uint64_t entry_bytes = stream.bytes_of(id);
    budget.take(entry_bytes);
    bytes += entry_bytes;
    return ++entries < request.most && !budget.spent();
  });
  return budget.spent() ? bytes / entries * std::min(request.most, group.pending()) : bytes;
}

// For a consumer's history, it assumes that all entries after the id are pending. Many entries are
// judged by the first ones.
uint64_t returned_by_group_read(Keyspace& keys, Args args) {
  const std::optional<StreamReadRequest> request = quiet_request(args, true);
  if (!request) return 0;
  DeliveryBudget budget(kLegacySizeLimits);
  uint64_t bytes = 0;
  for (size_t i = 0; i < request->keys.size() && !budget.spent(); ++i) {
    const std::optional<Record> record = peek_value(keys, request->keys[i], ValueType::kStream);
    if (!record) continue;
    Stream stream(keys, record->value);
    std::optional<StreamGroup> group = StreamGroup::find(stream, *request->group);
    if (!group) continue;
    if (request->claim_ms) bytes += returned_by_claim_option(keys.now(), *request, stream, *group);
    const auto first = parse_stream_id(request->ids[i]).value_or(group->last()).next();
    if (!first) continue;
    uint64_t entries = 0;
    uint64_t seen_bytes = 0;
    stream.for_each(*first, kStreamIdMax, [&](StreamId, std::string_view fields) {
      budget.take(fields.size());
      seen_bytes += fields.size();
      return ++entries < request->most && !budget.spent();
    });
    bytes += seen_bytes;
    if (!budget.spent() || keys.size_limits().delivered_max < kNoLimit) continue;
    const uint64_t available =
        request->ids[i] == ">" ? stream.count_between(*first, kStreamIdMax) : group->pending();
    bytes += seen_bytes / entries * (std::clamp(available, entries, request->most) - entries);
  }
  return bytes;
}

bool group_read_waits(Args args) {
  return block_ms(args).has_value();
}

std::string_view group_read_timeout(Args args) {
  const std::optional<StreamReadRequest> request = quiet_request(args, true);
  return request ? request->block : std::string_view();
}

// One group's consumers get different entries, and how many one of them takes depends on its COUNT.
// So they are served one after the other. All of them are told if there is no such group any more.
uint64_t group_reads_served(Keyspace& keys, Args args, std::string_view key) {
  constexpr uint64_t kAll = std::numeric_limits<uint64_t>::max();
  const std::optional<StreamReadRequest> request = quiet_request(args, true);
  const std::optional<Record> record = keys.find_stored(key, Keyspace::Miss::kQuiet);
  if (!request || !record || record->header.type != ValueType::kStream) return kAll;
  Stream stream(keys, record->value);
  std::optional<StreamGroup> group = StreamGroup::find(stream, *request->group);
  if (!group) return kAll;
  bool found = stream.length() > 0 && stream.top() > group->last();
  if (!found && request->claim_ms) {
    group->for_each_maybe_idle(keys.now(), *request->claim_ms, [&found](StreamId) {
      found = true;
      return false;
    });
  }
  return found ? 1 : 0;
}

std::string_view claim_of_read(Args args) {
  const std::optional<StreamReadRequest> request = quiet_request(args, true);
  return request ? request->claim : std::string_view();
}

std::string_view group_of_read(Args args) {
  const std::optional<StreamReadRequest> request = quiet_request(args, true);
  return request ? *request->group : std::string_view();
}

std::vector<std::string> group_read_of(Args args, std::string_view key) {
  const std::optional<StreamReadRequest> request = quiet_request(args, true);
  std::vector<std::string> words(args.begin(), args.end());
  if (!request) return words;
  words.resize(args.size() - 2 * request->keys.size());
  const auto found = std::ranges::find(request->keys, key);
  words.emplace_back(key);
  words.emplace_back(request->ids[static_cast<size_t>(found - request->keys.begin())]);
  return words;
}

constexpr Blocking kXReadGroupBlocks{.timeout = group_read_timeout,
                                     .serves = group_reads_served,
                                     .served_as = group_of_read,
                                     .with_key = group_read_of,
                                     .waits = group_read_waits,
                                     .timeout_in_ms = true,
                                     .needs_keys = true,
                                     .polls_for = claim_of_read};

constexpr CommandSpec kStreamReadRows[] = {
    {.name = "xread",
     .arity = -4,
     .flags = kFlagReadOnly | kFlagBlocking | kFlagMovableKeys,
     .key_keyword = "STREAMS",
     .key_flags = "RO access",
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(N) where N is the number of entries returned",
     .summary = "Gives the entries of streams after given ids, or waits for the next",
     .syntax = "[COUNT count] [BLOCK milliseconds] STREAMS <key [key ...] id [id ...]>",
     .handler = Read{.run = xread, .waiting = &kXReadWaits},
     .check = check_xread,
     .level = kDataTypes},
    {.name = "xreadgroup",
     .arity = -7,
     .flags = kFlagWrite | kFlagBlocking | kFlagMovableKeys | kFlagPops,
     .key_keyword = "STREAMS",
     .key_keyword_from = 4,
     .key_flags = "RO access",
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(N) where N is the number of entries returned",
     .summary = "Gives a consumer the next entries of streams for its group, or its pending ones",
     .syntax = "GROUP <group consumer> [COUNT count] [BLOCK milliseconds] "
               "[CLAIM min-idle-time:integer] [NOACK] STREAMS <key [key ...] id [id ...]>",
     .handler =
         Write{
             .run = xreadgroup, .blocking = &kXReadGroupBlocks, .returns = returned_by_group_read},
     .check = check_xreadgroup,
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> stream_read_commands() {
  return kStreamReadRows;
}

}  // namespace kvorum::command
