// What the files of stream commands share.
#pragma once

#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "command/families.h"
#include "resp/growing_array.h"
#include "state/collection/stream.h"
#include "state/collection/stream_group.h"
#include "state/collection/stream_references.h"

namespace kvorum::command {

using resp::GrowingArray;

// The stream at a key, which is empty if there is no such key. nullopt: an error reply was written.
std::optional<Stream> find_stream(Keyspace& keys, std::string_view key, ReplyWriter& reply);

// The number of the consumer with this name, which is created if necessary. It was seen now.
uint32_t open_consumer(Keyspace& keys, StreamEdit& stream, StreamGroup& group,
                       std::string_view name);

inline constexpr uint64_t kDeliveriesMax = std::numeric_limits<int64_t>::max();
// Since kRedis8, the count stops at kDeliveriesMax.
uint64_t one_more_delivery(const Keyspace& keys, uint64_t deliveries);

// A name in an error message. As in Redis, it ends at the first zero byte.
inline std::string_view printed_name(std::string_view name) {
  return name.substr(0, name.find('\0'));
}
void write_no_group(std::string_view group, std::string_view key, ReplyWriter& reply);
void write_no_key_or_group(std::string_view key, std::string_view group, ReplyWriter& reply);

// The caller adds `more` elements after the id and the fields.
void write_entry(StreamId id, std::string_view fields, ReplyWriter& reply, size_t more = 0);

std::optional<ReferencePolicy> parse_reference_policy(std::string_view word);

// These write an error if they return nullopt.
std::optional<StreamId> parse_id(std::string_view text, ReplyWriter& reply);
// Every argument from `first` on.
std::optional<std::vector<StreamId>> parse_ids(Args args, size_t first, ReplyWriter& reply);
// The ends of a range: `-`, `+`, and ids that are excluded because of a `(`.
std::optional<StreamId> parse_start(std::string_view text, ReplyWriter& reply);
std::optional<StreamId> parse_end(std::string_view text, ReplyWriter& reply);

}  // namespace kvorum::command
