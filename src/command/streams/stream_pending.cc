// Pending entries of consumer groups: XPENDING, XCLAIM, XAUTOCLAIM.

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "command/handled_value.h"
#include "command/streams/stream_common.h"
#include "command/types/arguments.h"
#include "state/database.h"

namespace kvorum::command {

using storage::Record;

namespace {

constexpr uint64_t kStepsPerPending = 100;

// A released entry is idle enough for any claim.
uint64_t idle_time(UnixMillis now, const PendingEntry& entry) {
  return entry.released() ? std::numeric_limits<uint64_t>::max() : entry.idle_ms(now);
}

struct PendingQuery {
  uint64_t idle_min = 0;
  StreamId from;
  StreamId to;
  uint64_t most = 0;
  std::optional<std::string_view> consumer;
};

std::optional<uint64_t> parse_not_negative(std::string_view text, ReplyWriter& reply) {
  const std::optional<int64_t> value = parse_integer(text, reply);
  return value ? std::optional(static_cast<uint64_t>(std::max<int64_t>(*value, 0))) : std::nullopt;
}

// Without a range, the query stays as it is. nullopt: an error reply was written.
std::optional<PendingQuery> parse_xpending(Args args, ReplyWriter& reply) {
  PendingQuery query;
  if (args.size() == 3) return query;
  size_t at = 3;
  if (args.size() >= 6 && args.size() <= 9 && is_word(args[3], "idle")) {
    const std::optional<uint64_t> idle = parse_not_negative(args[4], reply);
    if (!idle) return std::nullopt;
    query.idle_min = *idle;
    at += 2;
  }
  if (args.size() < at + 3 || args.size() > 9) return refuse_call(errors::kSyntax, reply);
  const std::optional<uint64_t> most = parse_not_negative(args[at + 2], reply);
  if (!most) return std::nullopt;
  const std::optional<StreamId> from = parse_start(args[at], reply);
  if (!from) return std::nullopt;
  const std::optional<StreamId> to = parse_end(args[at + 1], reply);
  if (!to) return std::nullopt;
  query.most = *most;
  query.from = *from;
  query.to = *to;
  if (args.size() > at + 3) query.consumer = args[at + 3];
  return query;
}

void write_pending_summary(const Keyspace& keys, StreamGroup& group, ReplyWriter& reply) {
  reply.array(4);
  reply.integer(static_cast<int64_t>(group.pending()));
  if (group.pending() == 0) {
    reply.null();
    reply.null();
    return reply.null_array();
  }
  group.for_each_pending({}, [&reply](StreamId id, const PendingEntry&) {
    reply.bulk(id.to_string());
    return false;
  });
  reply.bulk(group.last_pending().to_string());
  GrowingArray consumers(reply);
  const auto add = [&](uint32_t, const StreamConsumer& consumer) {
    if (consumer.pending == 0) return;
    ReplyWriter& element = consumers.add();
    element.array(2);
    element.bulk(consumer.name);
    element.bulk(std::to_string(consumer.pending));
  };
  // A logged script is charged for all consumers.
  keys.in_write() ? group.for_each_consumer(add) : group.for_each_busy_consumer(add);
  consumers.finish();
}

void write_pending_entries(Keyspace& keys, StreamGroup& group, const PendingQuery& query,
                           ReplyWriter& reply) {
  std::optional<uint32_t> consumer;
  if (query.consumer) {
    consumer = group.find_consumer(*query.consumer);
    if (!consumer) return reply.array(0);
  }
  GrowingArray entries(reply);
  const auto visit = [&](StreamId id, const PendingEntry& entry) {
    if (id > query.to || entries.count() == query.most) return false;
    if (!keys.spend(kStepsPerPending)) {
      reply.leave_out();
      return false;
    }
    const uint64_t idle = idle_time(keys.now(), entry);
    if (idle < query.idle_min) return true;
    ReplyWriter& element = entries.add();
    element.array(4);
    element.bulk(id.to_string());
    element.bulk(group.consumer(entry.consumer).name);
    element.integer(entry.released() ? -1 : static_cast<int64_t>(idle));
    element.integer(static_cast<int64_t>(entry.deliveries));
    return true;
  };
  consumer ? group.for_each_pending_of(*consumer, query.from, visit)
           : group.for_each_pending(query.from, visit);
  entries.finish();
}

void xpending(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<PendingQuery> query = parse_xpending(args, reply);
  if (!query) return;
  const std::optional<Record> record = keys.find_stored(args[1]);
  if (!check_type(record, ValueType::kStream, reply)) return;
  if (!record) return write_no_key_or_group(args[1], args[2], reply);
  Stream stream(keys, record->value);
  std::optional<StreamGroup> group = StreamGroup::find(stream, args[2]);
  if (!group) return write_no_key_or_group(args[1], args[2], reply);
  if (args.size() == 3) return write_pending_summary(keys, *group, reply);
  write_pending_entries(keys, *group, *query, reply);
}

// A consumer that takes over pending entries.
class Claim {
 public:
  Claim(Keyspace& keys, StreamEdit& stream, StreamGroup& group, std::string_view consumer)
      : keys_(keys),
        stream_(stream),
        group_(group),
        consumer_(open_consumer(keys, stream, group, consumer)) {}

  void take(StreamId id, UnixMillis delivered, uint64_t deliveries, bool only_id,
            GrowingArray& reply) {
    if (only_id) {
      reply.add().bulk(id.to_string());
    } else {
      stream_.for_each(id, id, [&](StreamId, std::string_view fields) {
        write_entry(id, fields, reply.add());
        return false;
      });
    }
    group_.put_pending(id, {consumer_, delivered, deliveries});
    group_.edit_consumer(consumer_).active = keys_.now();
  }

  void finish() {
    group_.save();
    stream_.finish();
  }

 private:
  Keyspace& keys_;
  StreamEdit& stream_;
  StreamGroup& group_;
  const uint32_t consumer_;
};

struct ClaimOptions {
  uint64_t idle_min = 0;
  std::vector<StreamId> ids;
  bool force = false;
  bool only_ids = false;
  UnixMillis delivered = 0;
  std::optional<uint64_t> deliveries;
  StreamId last;
};

std::optional<int64_t> parse_claim_number(std::string_view text, std::string_view name,
                                          ReplyWriter& reply) {
  const std::optional<int64_t> value = parse_integer(text);
  if (!value) reply.error(fmt::format("ERR Invalid {} argument for XCLAIM", name));
  return value;
}

// Parses the option at `i`, and moves `i` to its last argument.
bool parse_claim_option(Args args, size_t& i, UnixMillis now, ClaimOptions& options,
                        ReplyWriter& reply) {
  const bool has_value = i + 1 < args.size();
  const auto latest = static_cast<int64_t>(now);
  if (is_word(args[i], "force")) {
    options.force = true;
  } else if (is_word(args[i], "justid")) {
    options.only_ids = true;
  } else if (has_value && is_word(args[i], "idle")) {
    const auto idle = parse_claim_number(args[++i], "IDLE option", reply);
    if (!idle) return false;
    options.delivered = now - static_cast<UnixMillis>(*idle >= 0 && *idle <= latest ? *idle : 0);
  } else if (has_value && is_word(args[i], "time")) {
    const auto time = parse_claim_number(args[++i], "TIME option", reply);
    if (!time) return false;
    options.delivered = *time >= 0 && *time <= latest ? static_cast<UnixMillis>(*time) : now;
  } else if (has_value && is_word(args[i], "retrycount")) {
    const auto count = parse_claim_number(args[++i], "RETRYCOUNT option", reply);
    if (!count) return false;
    options.deliveries.reset();
    if (*count >= 0) options.deliveries = static_cast<uint64_t>(*count);
  } else if (has_value && is_word(args[i], "lastid")) {
    const std::optional<StreamId> last = parse_id(args[++i], reply);
    if (!last) return false;
    options.last = *last;
  } else {
    reply.error(fmt::format("ERR Unrecognized XCLAIM option '{}'", printed_name(args[i])));
    return false;
  }
  return true;
}

std::optional<ClaimOptions> parse_xclaim(Args args, UnixMillis now, ReplyWriter& reply) {
  ClaimOptions options;
  options.delivered = now;
  const std::optional<int64_t> idle = parse_claim_number(args[4], "min-idle-time", reply);
  if (!idle) return std::nullopt;
  options.idle_min = static_cast<uint64_t>(std::max<int64_t>(*idle, 0));
  size_t i = 5;
  for (; i < args.size(); ++i) {
    const std::optional<StreamId> id = parse_stream_id(args[i]);
    if (!id) break;
    options.ids.push_back(*id);
  }
  for (; i < args.size(); ++i) {
    if (!parse_claim_option(args, i, now, options, reply)) return std::nullopt;
  }
  return options;
}

void claim_each(Keyspace& keys, StreamEdit& stream, StreamGroup& group, Claim& claim,
                const ClaimOptions& options, GrowingArray& reply) {
  for (const StreamId id : options.ids) {
    if (!stream.contains(id)) {
      group.erase_pending(id);
      continue;
    }
    const std::optional<PendingEntry> pending = group.find_pending(id);
    if (!pending && !options.force) continue;
    if (pending && idle_time(keys.now(), *pending) < options.idle_min) continue;
    uint64_t deliveries = pending ? pending->deliveries : 1;
    if (!options.only_ids) deliveries = one_more_delivery(keys, deliveries);
    claim.take(id, options.delivered, options.deliveries.value_or(deliveries), options.only_ids,
               reply);
  }
}

void xclaim(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<Record> record = keys.open_stored(args[1]);
  if (!check_type(record, ValueType::kStream, reply)) return;
  if (!record) return write_no_key_or_group(args[1], args[2], reply);
  StreamEdit stream(keys, args[1], record);
  std::optional<StreamGroup> group = StreamGroup::find(stream, args[2]);
  if (!group) return write_no_key_or_group(args[1], args[2], reply);
  const std::optional<ClaimOptions> options = parse_xclaim(args, keys.now(), reply);
  if (!options) return;
  if (options->last > group->last()) group->set_progress(options->last, group->read());
  Claim claim(keys, stream, *group, args[3]);
  GrowingArray claimed(reply);
  claim_each(keys, stream, *group, claim, *options, claimed);
  claim.finish();
  claimed.finish();
}

struct AutoClaimOptions {
  uint64_t idle_min = 0;
  StreamId from;
  uint64_t most = 100;
  bool only_ids = false;
};

std::optional<AutoClaimOptions> parse_xautoclaim(Args args, ReplyWriter& reply) {
  constexpr int64_t kCountMax = std::numeric_limits<int64_t>::max() / 16;
  AutoClaimOptions options;
  const std::optional<int64_t> idle = parse_integer(args[4]);
  if (!idle) return refuse_call("ERR Invalid min-idle-time argument for XAUTOCLAIM", reply);
  options.idle_min = static_cast<uint64_t>(std::max<int64_t>(*idle, 0));
  const std::optional<StreamId> from = parse_start(args[5], reply);
  if (!from) return std::nullopt;
  options.from = *from;
  for (size_t i = 6; i < args.size(); ++i) {
    if (is_word(args[i], "justid")) {
      options.only_ids = true;
    } else if (is_word(args[i], "count") && i + 1 < args.size()) {
      const std::optional<int64_t> count = parse_integer(args[++i]);
      if (!count || *count < 1 || *count > kCountMax) {
        return refuse_call("ERR COUNT must be > 0", reply);
      }
      options.most = static_cast<uint64_t>(*count);
    } else {
      return refuse_call(errors::kSyntax, reply);
    }
  }
  return options;
}

void xautoclaim(Keyspace& keys, Args args, ReplyWriter& reply) {
  constexpr uint64_t kLooksPerClaim = 10;
  const std::optional<AutoClaimOptions> options = parse_xautoclaim(args, reply);
  if (!options) return;
  const std::optional<Record> record = keys.open_stored(args[1]);
  if (!check_type(record, ValueType::kStream, reply)) return;
  if (!record) return write_no_key_or_group(args[1], args[2], reply);
  StreamEdit stream(keys, args[1], record);
  std::optional<StreamGroup> group = StreamGroup::find(stream, args[2]);
  if (!group) return write_no_key_or_group(args[1], args[2], reply);
  Claim claim(keys, stream, *group, args[3]);
  reply.array(3);
  const size_t cursor_at = reply.buffer().size();
  GrowingArray claimed(reply);
  std::string removed_ids;  // they come last
  ReplyWriter aside(removed_ids, reply.protocol(), reply.room());
  GrowingArray removed(aside);
  StreamId next;
  const uint64_t most = std::min(options->most, keys.size_limits().delivered_max);
  uint64_t looks = most * kLooksPerClaim;
  group->for_each_pending(options->from, [&](StreamId id, const PendingEntry& pending) {
    if (looks == 0 || claimed.count() + removed.count() == most) {
      next = id;
      return false;
    }
    --looks;
    if (!stream.contains(id)) {
      group->erase_pending(id);
      removed.add().bulk(id.to_string());
    } else if (idle_time(keys.now(), pending) >= options->idle_min) {
      const uint64_t deliveries =
          options->only_ids ? pending.deliveries : one_more_delivery(keys, pending.deliveries);
      claim.take(id, keys.now(), deliveries, options->only_ids, claimed);
    }
    return true;
  });
  claim.finish();
  claimed.finish();
  reply.insert(cursor_at, [&next](ReplyWriter& cursor) { cursor.bulk(next.to_string()); });
  removed.finish();
  aside.incomplete() ? reply.leave_out() : reply.raw(removed_ids);
}

uint64_t returned_by_xclaim(Keyspace& keys, Args args) {
  std::string unused;
  ReplyWriter reply(unused, resp::Protocol::kResp2);
  const std::optional<ClaimOptions> options = parse_xclaim(args, keys.now(), reply);
  const std::optional<Record> record = peek_value(keys, args[1], ValueType::kStream);
  if (!options || options->only_ids || !record) return 0;
  Stream stream(keys, record->value);
  uint64_t bytes = 0;
  for (const StreamId id : options->ids) bytes += stream.bytes_of(id);
  return bytes;
}

// Judged by the first entries.
uint64_t returned_by_xautoclaim(Keyspace& keys, Args args) {
  std::string unused;
  ReplyWriter reply(unused, resp::Protocol::kResp2);
  const std::optional<AutoClaimOptions> options = parse_xautoclaim(args, reply);
  const std::optional<Record> record = peek_value(keys, args[1], ValueType::kStream);
  if (!options || options->only_ids || !record) return 0;
  Stream stream(keys, record->value);
  std::optional<StreamGroup> group = StreamGroup::find(stream, args[2]);
  if (!group) return 0;
  uint64_t bytes = 0;
  uint64_t looks = 0;
  group->for_each_pending(options->from, [&](StreamId id, const PendingEntry& pending) {
    if (idle_time(keys.now(), pending) >= options->idle_min) bytes += stream.bytes_of(id);
    return ++looks < std::min(options->most, kLegacySizeLimits.delivered_max);
  });
  if (looks < kLegacySizeLimits.delivered_max) return bytes;
  const uint64_t most =
      std::min({options->most, group->pending(), keys.size_limits().delivered_max});
  return std::max(bytes, bytes / looks * most);
}

constexpr CommandSpec kStreamPendingRows[] = {
    {.name = "xpending",
     .arity = -3,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(N) where N is the number of entries returned, or of consumers",
     .summary = "Describes the pending entries of a consumer group",
     .syntax = "key group [[IDLE min-idle-time:integer] start:string end:string count [consumer]]",
     .tips = "nondeterministic_output",
     .handler = Read{xpending},
     .level = kDataTypes},
    {.name = "xclaim",
     .arity = -6,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(N) where N is the number of ids",
     .summary = "Gives pending entries to another consumer",
     .syntax = "key group consumer min-idle-time id [id ...] [IDLE ms:integer] [TIME "
               "unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID id]",
     .tips = "nondeterministic_output",
     .handler = Write{.run = xclaim, .returns = returned_by_xclaim},
     .level = kDataTypes},
    {.name = "xautoclaim",
     .arity = -6,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW delete",
     .group = "stream",
     .since = "6.2.0",
     .complexity = "O(N) where N is COUNT",
     .summary = "Gives the pending entries that are idle to another consumer, page by page",
     .syntax = "key group consumer min-idle-time start:string [COUNT count] [JUSTID]",
     .tips = "nondeterministic_output",
     .handler = Write{.run = xautoclaim, .returns = returned_by_xautoclaim},
     .check = parses<parse_xautoclaim>,
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> stream_pending_commands() {
  return kStreamPendingRows;
}

}  // namespace kvorum::command
