#include "command/streams/stream_common.h"

#include <fmt/format.h>

#include <limits>

#include "base/bytes.h"
#include "state/collection/packed.h"
#include "state/database.h"

namespace kvorum::command {
namespace {

constexpr std::string_view kInvalidId =
    "ERR Invalid stream ID specified as stream command argument";

struct Edge {
  StreamId id;
  bool excluded = false;
};

std::optional<Edge> parse_edge(std::string_view text, uint64_t missing_seq, ReplyWriter& reply) {
  if (text == "-") return Edge{};
  if (text == "+") return Edge{kStreamIdMax};
  const bool excluded = text.size() > 1 && text.front() == '(';
  const std::optional<StreamId> id = parse_stream_id(text.substr(excluded ? 1 : 0), missing_seq);
  if (id) return Edge{*id, excluded};
  return refuse_call(kInvalidId, reply);
}

}  // namespace

std::optional<Stream> find_stream(Keyspace& keys, std::string_view key, ReplyWriter& reply) {
  const std::optional<storage::Record> record = keys.find_stored(key);
  if (!check_type(record, ValueType::kStream, reply)) return std::nullopt;
  return std::optional<Stream>(std::in_place, keys, record ? record->value : std::string_view());
}

uint32_t open_consumer(Keyspace& keys, StreamEdit& stream, StreamGroup& group,
                       std::string_view name) {
  const std::optional<uint32_t> found = group.find_consumer(name);
  if (found) {
    group.edit_consumer(*found).seen = keys.now();
    return *found;
  }
  stream.tell(events::kXGroupCreateConsumer);
  return group.add_consumer(name, keys.now());
}

uint64_t one_more_delivery(const Keyspace& keys, uint64_t deliveries) {
  const bool stops = deliveries == kDeliveriesMax && keys.feature_level().has_redis8();
  return stops ? deliveries : deliveries + 1;
}

void write_no_key_or_group(std::string_view key, std::string_view group, ReplyWriter& reply) {
  reply.error(fmt::format("NOGROUP No such key '{}' or consumer group '{}'",
                          printed_name(shown_key(key)), printed_name(group)));
}

void write_no_group(std::string_view group, std::string_view key, ReplyWriter& reply) {
  reply.error(fmt::format("NOGROUP No such consumer group '{}' for key name '{}'",
                          printed_name(group), printed_name(shown_key(key))));
}

void write_entry(StreamId id, std::string_view fields, ReplyWriter& reply, size_t more) {
  ByteReader row(fields);
  const uint64_t words = row.varint();
  reply.array(2 + more);
  reply.bulk(id.to_string());
  reply.array(words);
  for (PackedReader reader(row.rest()); !reader.done();) reply.bulk(reader.next());
}

std::optional<ReferencePolicy> parse_reference_policy(std::string_view word) {
  if (is_word(word, "keepref")) return ReferencePolicy::kKeep;
  if (is_word(word, "delref")) return ReferencePolicy::kDelete;
  if (is_word(word, "acked")) return ReferencePolicy::kRespect;
  return std::nullopt;
}

std::optional<StreamId> parse_id(std::string_view text, ReplyWriter& reply) {
  const std::optional<StreamId> id = parse_stream_id(text);
  if (!id) reply.error(kInvalidId);
  return id;
}

std::optional<std::vector<StreamId>> parse_ids(Args args, size_t first, ReplyWriter& reply) {
  std::vector<StreamId> ids;
  ids.reserve(args.size() - first);
  for (const std::string_view arg : args.subspan(first)) {
    const std::optional<StreamId> id = parse_id(arg, reply);
    if (!id) return std::nullopt;
    ids.push_back(*id);
  }
  return ids;
}

std::optional<StreamId> parse_start(std::string_view text, ReplyWriter& reply) {
  const std::optional<Edge> edge = parse_edge(text, 0, reply);
  if (!edge || !edge->excluded) return edge ? std::optional(edge->id) : std::nullopt;
  const std::optional<StreamId> next = edge->id.next();
  if (!next) reply.error("ERR invalid start ID for the interval");
  return next;
}

std::optional<StreamId> parse_end(std::string_view text, ReplyWriter& reply) {
  const std::optional<Edge> edge = parse_edge(text, std::numeric_limits<uint64_t>::max(), reply);
  if (!edge || !edge->excluded) return edge ? std::optional(edge->id) : std::nullopt;
  const std::optional<StreamId> previous = edge->id.previous();
  if (!previous) reply.error("ERR invalid end ID for the interval");
  return previous;
}

}  // namespace kvorum::command
