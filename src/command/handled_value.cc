#include "command/handled_value.h"

#include <fmt/format.h>

#include <algorithm>

#include "state/collection/list.h"
#include "state/collection/sorted_set.h"
#include "state/collection/stored.h"

namespace kvorum::command {

namespace {

// Adding to a number of n bytes takes about as long as writing n * n / kNumberShare bytes.
constexpr uint64_t kNumberShare = 32;
// About what an element of a large collection takes.
constexpr uint64_t kElementBytes = 128;
// Comparing an element takes about as long as writing so many bytes.
constexpr uint64_t kComparedBytes = 8;
// About how many elements a range has.
constexpr uint64_t kSelectedElements = 128;

// About what the elements at the ends of a large sorted set take.
uint64_t scored_element_bytes(Keyspace& keys, std::string_view stored) {
  SortedSet set(keys, stored);
  uint64_t bytes = 0;
  for (const bool reverse : {false, true}) {
    set.for_each({.reverse = reverse, .limit = 1}, [&bytes](std::string_view member, double) {
      bytes = std::max<uint64_t>(bytes, member.size());
      return false;
    });
  }
  return bytes + kElementBytes;
}

uint64_t value_bytes(Keyspace& keys, std::string_view key, const HandledValue& handled) {
  const std::optional<storage::Record> record = keys.keys().stored(key);
  if (!record) return 0;
  const storage::ValueType type = record->header.type;
  if (type == storage::ValueType::kString) return record->value.size();
  if (type == storage::kChunkedString) {
    const bool all = handled.all_chunks || handled.elements_max > 0;
    return all ? StringHead::decode(record->value).size : record->value.size();
  }
  if (type == storage::ValueType::kList && handled.elements_max > 0) {
    return List::summary_of(record->value).bytes_max(handled.elements_max);
  }
  const auto large = read_large(record->value);
  if (!large) return record->value.size();
  if (handled.compared) return large->count * kComparedBytes;
  const bool few = handled.selected && keys.feature_level().has_any_size();
  const uint64_t elements = std::min(large->count, few ? kSelectedElements : handled.elements_max);
  const bool pops =
      type == storage::ValueType::kZset && handled.elements_max <= kLegacySizeLimits.popped_max;
  return elements * (pops ? scored_element_bytes(keys, record->value) : kElementBytes);
}

// What a reply contains besides its elements.
constexpr uint64_t kReplyFrameBytes = 64;

}  // namespace

std::optional<HandledValue> handled_value(Args args) {
  return HandledValue{args[1]};
}

HandledValue handled_values(Args keys) {
  return {.key = keys.front(), .more_keys = keys.subspan(1)};
}

uint64_t handled_bytes(const Write& write, Keyspace& keys, Args args) {
  const std::optional<HandledValue> handled =
      write.handles != nullptr ? write.handles(args) : std::nullopt;
  if (!handled || !keys.feature_level().allows(handled->level)) return 0;
  uint64_t bytes = value_bytes(keys, handled->key, *handled);
  for (std::string_view key : handled->more_keys) {
    const uint64_t more = value_bytes(keys, key, *handled);
    bytes = handled->only_smallest ? std::min(bytes, more) : bytes + more;
  }
  bytes = std::max(bytes, handled->bytes_min);
  if (!keys.feature_level().has_chunked_strings()) bytes = std::max(bytes, handled->padded_to);
  if (!handled->number) return bytes;
  return bytes > kNumberBytesMax ? 0 : bytes * bytes / kNumberShare;
}

std::optional<storage::Record> peek_value(Keyspace& keys, std::string_view key,
                                          storage::ValueType type) {
  const std::optional<storage::Record> record = keys.keys().stored(key);
  return record && record->header.type == type ? record : std::nullopt;
}

// Something can always be returned, however long it is.
bool may_return(Keyspace& keys, uint64_t bytes, resp::ReplyWriter& reply, uint64_t elements) {
  const uint64_t reply_bytes = bytes + kReplyFrameBytes;
  const uint64_t before = keys.returned_bytes();
  if (before > 0 && before + reply_bytes > keys.size_limits().reply_bytes_max) {
    reply.error(kNotReturned);
    return false;
  }
  const uint64_t held_max = keys.script().is_running ? 0 : keys.work_limits().returned_bytes_max;
  const uint64_t held = keys.popped_bytes();
  if (held_max != 0 && held + reply_bytes > held_max && (held > 0 || elements > 1)) {
    reply.error(
        "ERR the reply would exceed server.max_pending_bytes, so nothing was removed: ask for less "
        "at once");
    return false;
  }
  if (held_max != 0) keys.count_popped(reply_bytes);
  keys.count_returned(reply_bytes);
  // The limit of a script's memory holds. A script whose command exceeds it is rolled back.
  if (keys.script().is_running && keys.feature_level().has_bounded_scripts()) return true;
  reply.reserve(reply_bytes);
  // A buffer that grows in steps would need half as much again.
  constexpr uint64_t kReservedBytesMin = 8 << 20;
  if (reply_bytes >= kReservedBytesMin && reply.buffer_bytes_max() > 0) {
    reply.buffer().reserve(reply.buffer().size() + reply_bytes);
  }
  return true;
}

ReadAllowance::ReadAllowance(const Keyspace& keys)
    : bytes_max_(keys.size_limits().read_bytes_max) {}

bool ReadAllowance::take(uint64_t value_bytes, resp::ReplyWriter& reply) {
  bytes_ += value_bytes;
  if (bytes_ <= bytes_max_) return true;
  reply.error(fmt::format(
      "ERR the values at these keys have more than {} bytes in total: name fewer keys at once",
      bytes_max_));
  return false;
}

}  // namespace kvorum::command
