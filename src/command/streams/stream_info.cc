// XINFO.

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "command/streams/stream_common.h"
#include "state/collection/stream_producers.h"

namespace kvorum::command {

using storage::Record;

namespace {

constexpr KeyRange kInfoKey{2, 2, 1};
constexpr uint64_t kStepsPerInfo = 100;

void write_fact(std::string_view name, StreamId id, ReplyWriter& reply) {
  reply.bulk(name);
  reply.bulk(id.to_string());
}

void write_fact(std::string_view name, uint64_t value, ReplyWriter& reply) {
  reply.bulk(name);
  reply.integer(static_cast<int64_t>(value));
}

void write_fact(std::string_view name, const std::optional<int64_t>& value, ReplyWriter& reply) {
  reply.bulk(name);
  value ? reply.integer(*value) : reply.null();
}

// How much is written of each list.
struct FullInfo {
  Keyspace& keys;
  uint64_t most = 10;

  // False: the list ends here.
  bool goes_on(uint64_t count, ReplyWriter& reply) const {
    if (count >= most) return false;
    if (keys.spend(kStepsPerInfo)) return true;
    reply.leave_out();
    return false;
  }
};

// Those of the whole group also name their consumer.
void write_pending(const FullInfo& info, StreamGroup& group, std::optional<uint32_t> consumer,
                   ReplyWriter& reply) {
  GrowingArray entries(reply);
  const auto visit = [&](StreamId id, const PendingEntry& entry) {
    if (!info.goes_on(entries.count(), reply)) return false;
    ReplyWriter& element = entries.add();
    element.array(consumer ? 3 : 4);
    element.bulk(id.to_string());
    if (!consumer) element.bulk(group.consumer(entry.consumer).name);
    element.integer(static_cast<int64_t>(entry.delivered));
    element.integer(static_cast<int64_t>(entry.deliveries));
    return true;
  };
  consumer ? group.for_each_pending_of(*consumer, {}, visit) : group.for_each_pending({}, visit);
  entries.finish();
}

// Redis writes -1 if the consumer never got an entry.
int64_t active_time(const StreamConsumer& consumer) {
  return consumer.active == 0 ? -1 : static_cast<int64_t>(consumer.active);
}

void write_full_group(const FullInfo& info, const Stream::Head& stream, std::string_view name,
                      StreamGroup& group, ReplyWriter& reply) {
  const uint64_t released = group.released();
  reply.map(released > 0 ? 8 : 7);
  reply.bulk("name");
  reply.bulk(name);
  write_fact("last-delivered-id", group.last(), reply);
  write_fact("entries-read", group.read(), reply);
  write_fact("lag", group.lag(stream, info.keys.feature_level()), reply);
  write_fact("pel-count", group.pending(), reply);
  if (released > 0) write_fact("nacked-count", released, reply);
  reply.bulk("pending");
  write_pending(info, group, std::nullopt, reply);
  reply.bulk("consumers");
  reply.array(group.consumers());
  group.for_each_consumer([&](uint32_t number, const StreamConsumer& consumer) {
    reply.map(5);
    reply.bulk("name");
    reply.bulk(consumer.name);
    write_fact("seen-time", consumer.seen, reply);
    write_fact("active-time", std::optional(active_time(consumer)), reply);
    write_fact("pel-count", consumer.pending, reply);
    reply.bulk("pending");
    write_pending(info, group, number, reply);
  });
}

void write_full_lists(const FullInfo& info, Stream& stream, ReplyWriter& reply) {
  reply.bulk("entries");
  GrowingArray entries(reply);
  stream.for_each({}, kStreamIdMax, [&](StreamId id, std::string_view fields) {
    if (!info.goes_on(entries.count(), reply)) return false;
    write_entry(id, fields, entries.add());
    return true;
  });
  entries.finish();
  reply.bulk("groups");
  reply.array(stream.head().groups);
  StreamGroup::for_each(stream, [&](std::string_view name, StreamGroup& group) {
    write_full_group(info, stream.head(), name, group, reply);
  });
}

void write_edges(Stream& stream, ReplyWriter& reply) {
  const auto write = [&reply](StreamId id, std::string_view fields) {
    write_entry(id, fields, reply);
    return false;
  };
  reply.bulk("first-entry");
  if (stream.length() == 0) reply.null();
  stream.for_each({}, kStreamIdMax, write);
  reply.bulk("last-entry");
  if (stream.length() == 0) reply.null();
  stream.for_each_back({}, kStreamIdMax, write);
}

struct InfoOptions {
  bool full = false;
  uint64_t most = 10;  // of each list
};

std::optional<InfoOptions> parse_info(Args args, ReplyWriter& reply) {
  InfoOptions options;
  if (args.size() == 3) return options;
  const bool has_count = args.size() == 6 && is_word(args[4], "count");
  options.full = is_word(args[3], "full") && (args.size() == 4 || has_count);
  if (!options.full) {
    reply.error(fmt::format(
        "ERR unknown subcommand or wrong number of arguments for '{}'. Try XINFO HELP.", args[1]));
    return std::nullopt;
  }
  if (!has_count) return options;
  const std::optional<int64_t> count = parse_integer(args[5], reply);
  if (!count) return std::nullopt;
  if (*count == 0) options.most = std::numeric_limits<uint64_t>::max();
  if (*count > 0) options.most = static_cast<uint64_t>(*count);
  return options;
}

// The stream that a subcommand describes. nullopt: an error reply was written.
std::optional<Stream> stream_to_describe(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<Record> record = keys.find_stored(args[2]);
  if (!record) return refuse_call(errors::kNoSuchKey, reply);
  if (!check_type(record, ValueType::kStream, reply)) return std::nullopt;
  return std::optional<Stream>(std::in_place, keys, record->value);
}

constexpr size_t kProducerFacts = 6;

void write_producer_facts(StreamProducers producers, ReplyWriter& reply) {
  const std::optional<StreamProducers::Counts> counts = producers.counts();
  if (!counts) return reply.leave_out();
  write_fact("idmp-duration", producers.limits().seconds, reply);
  write_fact("idmp-maxsize", producers.limits().messages_max, reply);
  write_fact("pids-tracked", counts->producers, reply);
  write_fact("iids-tracked", counts->messages, reply);
  write_fact("iids-added", counts->added, reply);
  write_fact("iids-duplicates", counts->duplicates, reply);
}

void xinfo_stream(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Stream> stream = stream_to_describe(keys, args, reply);
  if (!stream) return;
  const std::optional<InfoOptions> options = parse_info(args, reply);
  if (!options) return;
  // There is no tree. This is what Redis mostly has for as many entries.
  constexpr uint64_t kEntriesPerNode = 100;
  const Stream::Head& head = stream->head();
  const uint64_t tree_keys = (head.length + kEntriesPerNode - 1) / kEntriesPerNode;
  // Clients written for Redis 7 may refuse fields that they do not know.
  const bool has_producers =
      keys.feature_level().has_redis8() && StreamProducers(keys, *stream).used();
  reply.map((options->full ? 9U : 10U) + (has_producers ? kProducerFacts : 0));
  write_fact("length", head.length, reply);
  write_fact("radix-tree-keys", tree_keys, reply);
  write_fact("radix-tree-nodes", tree_keys + 1, reply);
  write_fact("last-generated-id", head.last, reply);
  write_fact("max-deleted-entry-id", head.max_deleted, reply);
  write_fact("entries-added", head.added, reply);
  write_fact("recorded-first-entry-id", head.first, reply);
  if (has_producers) write_producer_facts(StreamProducers(keys, *stream), reply);
  if (options->full) return write_full_lists({keys, options->most}, *stream, reply);
  write_fact("groups", head.groups, reply);
  write_edges(*stream, reply);
}

void xinfo_groups(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Stream> stream = stream_to_describe(keys, args, reply);
  if (!stream) return;
  reply.array(stream->head().groups);
  StreamGroup::for_each(*stream, [&](std::string_view name, StreamGroup& group) {
    reply.map(6);
    reply.bulk("name");
    reply.bulk(name);
    write_fact("consumers", group.consumers(), reply);
    write_fact("pending", group.pending(), reply);
    write_fact("last-delivered-id", group.last(), reply);
    write_fact("entries-read", group.read(), reply);
    write_fact("lag", group.lag(stream->head(), keys.feature_level()), reply);
  });
}

void xinfo_consumers(Keyspace& keys, Args args, ReplyWriter& reply) {
  std::optional<Stream> stream = stream_to_describe(keys, args, reply);
  if (!stream) return;
  std::optional<StreamGroup> group = StreamGroup::find(*stream, args[3]);
  if (!group) return write_no_group(args[3], args[2], reply);
  const auto now = static_cast<int64_t>(keys.now());
  reply.array(group->consumers());
  group->for_each_consumer([&](uint32_t, const StreamConsumer& consumer) {
    const int64_t active = active_time(consumer);
    reply.map(4);
    reply.bulk("name");
    reply.bulk(consumer.name);
    write_fact("pending", consumer.pending, reply);
    write_fact("idle", keys.now() - std::min(keys.now(), consumer.seen), reply);
    write_fact("inactive", std::optional(active < 0 ? active : now - active), reply);
  });
}

void xinfo_help(Keyspace&, Args, ReplyWriter& reply) {
  static constexpr std::string_view kLines[] = {
      "XINFO <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
      "CONSUMERS <key> <groupname>",
      "    Show consumers of <groupname>.",
      "GROUPS <key>",
      "    Show the stream consumer groups.",
      "STREAM <key> [FULL [COUNT <count>]",
      "    Show information about the stream.",
      "HELP",
      "    Prints this help.",
  };
  reply.simple_lines(kLines);
}

constexpr CommandSpec kStreamInfoRows[] = {
    {.name = "xinfo",
     .arity = -2,
     .group = "stream",
     .categories = "@slow",
     .since = "5.0.0",
     .complexity = "Depends on the subcommand",
     .summary = "Describes streams",
     .handler = Container{}},
    {.name = "xinfo|stream",
     .arity = -3,
     .flags = kFlagReadOnly,
     .keys = kInfoKey,
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(1), and O(N) with FULL, where N is the number of elements returned",
     .summary = "Describes a stream",
     .syntax = "key [FULL [COUNT count]]",
     .handler = Read{xinfo_stream},
     .level = kDataTypes},
    {.name = "xinfo|groups",
     .arity = 3,
     .flags = kFlagReadOnly,
     .keys = kInfoKey,
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(N) where N is the number of groups",
     .summary = "Describes the consumer groups of a stream",
     .syntax = "key",
     .handler = Read{xinfo_groups},
     .level = kDataTypes},
    {.name = "xinfo|consumers",
     .arity = 4,
     .flags = kFlagReadOnly,
     .keys = kInfoKey,
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(N) where N is the number of consumers",
     .summary = "Describes the consumers of a group",
     .syntax = "key group",
     .tips = "nondeterministic_output",
     .handler = Read{xinfo_consumers},
     .level = kDataTypes},
    {.name = "xinfo|help",
     .arity = 2,
     .flags = kFlagLoading | kFlagStale,
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(1)",
     .summary = "Explains the subcommands",
     .handler = Read{xinfo_help},
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> stream_info_commands() {
  return kStreamInfoRows;
}

}  // namespace kvorum::command
