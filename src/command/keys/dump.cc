#include "command/keys/dump.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/feature_level.h"
#include "command/parse.h"
#include "state/collection/list_blocks.h"
#include "state/keyspace.h"

namespace kvorum::command {

namespace {

constexpr char kOldVersion = 1;

std::string encode_old_dump(std::string_view string) {
  std::string payload;
  ByteWriter writer(payload);
  writer.u8(static_cast<uint8_t>(storage::ValueType::kString));
  writer.raw(string);
  writer.u8(kOldVersion);
  writer.u32_le(crc32c(payload));
  return payload;
}

std::optional<std::string_view> parse_old_dump(std::string_view payload) {
  constexpr size_t kFrameBytes = 6;
  if (payload.size() < kFrameBytes) return std::nullopt;
  const std::string_view body = payload.substr(0, payload.size() - sizeof(uint32_t));
  if (get_u32_le(payload.data() + body.size()) != crc32c(body)) return std::nullopt;
  const bool is_string =
      static_cast<storage::ValueType>(body.front()) == storage::ValueType::kString;
  if (body.back() != kOldVersion || !is_string) return std::nullopt;
  return body.substr(1, body.size() - 2);
}

// How many element rows a value has if it is large.
uint64_t rows_of(const rdb::String&) {
  return 0;
}
uint64_t rows_of(const rdb::List& list) {
  return list.elements.size() / kBlockElementsMax;
}
uint64_t rows_of(const rdb::Set& set) {
  return set.members.size();
}
uint64_t rows_of(const rdb::Hash& hash) {
  const auto expiring = std::ranges::count_if(
      hash.fields, [](const rdb::Field& field) { return field.deadline != 0; });
  return hash.fields.size() + static_cast<uint64_t>(expiring);
}
uint64_t rows_of(const rdb::SortedSet& set) {
  return 2 * set.members.size();
}
uint64_t rows_of(const rdb::Stream& stream) {
  uint64_t rows = stream.entries.size() + stream.groups.size();
  for (const rdb::Group& group : stream.groups) {
    for (const rdb::Consumer& consumer : group.consumers) rows += 2 + 2 * consumer.pending.size();
  }
  return rows;
}

uint64_t rows_of_value(const rdb::Value& value) {
  return std::visit([](const auto& typed) { return rows_of(typed); }, value);
}

}  // namespace

std::string encode_dump(const rdb::Value& value, FeatureLevel feature_level) {
  const auto* const string = std::get_if<rdb::String>(&value);
  const bool is_old = !feature_level.has_data_types() && string != nullptr;
  return is_old ? encode_old_dump(*string) : rdb::encode(value);
}

Result<rdb::Value> parse_dump(std::string_view payload, FeatureLevel feature_level,
                              uint64_t value_bytes_max) {
  std::optional<rdb::Value> value;
  if (const auto old = parse_old_dump(payload)) {
    value = rdb::String(*old);
  } else if (feature_level.has_data_types()) {
    const rdb::Versions versions = rdb::versions_at(feature_level);
    value = rdb::decode(payload, versions);
    if (!value && rdb::is_intact(payload, versions)) {
      const std::optional<std::string> type = rdb::unsupported_type(payload);
      if (!type || !feature_level.has_redis8()) return fail("ERR Bad data format");
      return fail("ERR Bad data format: kvorum does not have the type {}", *type);
    }
  }
  if (!value) return fail("ERR DUMP payload version or checksum are wrong");
  size_t longest = 0;
  rdb::for_each_string(
      *value, [&longest](std::string_view string) { longest = std::max(longest, string.size()); });
  if (longest > value_bytes_max) return fail("{}", errors::kTooLong);
  const uint64_t rows_max = size_limits(feature_level).restored_rows_max;
  if (rows_of_value(*value) > rows_max) {
    return fail(
        "ERR the value has too many elements to restore them at once: they would take more than {} "
        "rows in the store",
        rows_max);
  }
  return *std::move(value);
}

std::optional<HandledValue> restored_value(Args args) {
  constexpr size_t kSmallBytes = 4096;
  constexpr size_t kExpansion = 2;
  const std::string_view payload = args[3];
  if (payload.size() <= kSmallBytes) return std::nullopt;
  const std::optional<rdb::Value> value = rdb::decode(payload);
  if (!value) return std::nullopt;
  uint64_t bytes = rows_of_value(*value) * kChangeOverhead;
  rdb::for_each_string(*value, [&bytes](std::string_view string) { bytes += string.size(); });
  if (bytes <= kExpansion * payload.size()) return std::nullopt;
  // Scripts pay for handled values, but not for a payload that their level refuses.
  const bool is_new = !rdb::is_intact(payload, rdb::Versions::kUpToRedis7);
  return HandledValue{
      .key = args[1], .bytes_min = bytes, .level = is_new ? kRedis8 : FeatureLevel()};
}

}  // namespace kvorum::command
