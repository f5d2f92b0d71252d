#include "command/keys/dump.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/feature_level.h"
#include "command/parse.h"
#include "state/collection/list_blocks.h"
#include "state/keyspace.h"
#include "state/memory/pass_sorter.h"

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
uint64_t rows_of(const rdb::List&) {
  return 0;  // see UnpackedSize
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

// Of all parts of a value.
struct UnpackedSize {
  uint64_t bytes = 0;
  uint64_t longest = 0;
  uint64_t list_elements = 0;
  uint64_t other_rows = 0;
  uint64_t parts = 0;

  uint64_t rows() const { return other_rows + list_elements / kBlockElementsMax; }
  void add(const rdb::Value& part) {
    ++parts;
    rdb::for_each_string(part, [this](std::string_view string) {
      bytes += string.size();
      longest = std::max<uint64_t>(longest, string.size());
    });
    if (const auto* list = std::get_if<rdb::List>(&part)) list_elements += list->elements.size();
    other_rows += std::visit([](const auto& typed) { return rows_of(typed); }, part);
  }
};

// The same on every member, because the parts decide the order of puts, on which the meter's counts
// depend. Elements take up to twice the memory that they count for.
constexpr size_t kDumpPartBytes = 4 << 20;

// Returns the last part, which `size` includes.
std::optional<rdb::Value> measure_payload(std::string_view payload, rdb::Versions versions,
                                          UnpackedSize& size) {
  const rdb::Parts parts{kDumpPartBytes, [&size](const rdb::Value& part) {
                           size.add(part);
                           return true;
                         }};
  std::optional<rdb::Value> last = rdb::decode(payload, versions, &parts);
  if (last) size.add(*last);
  return last;
}

// What must be distinct in a set, hash or sorted set.
void for_each_name_in(const rdb::Value& part, const FunctionRef<void(std::string_view)>& visit) {
  if (const auto* set = std::get_if<rdb::Set>(&part)) {
    for (const std::string& member : set->members) visit(member);
  } else if (const auto* hash = std::get_if<rdb::Hash>(&part)) {
    for (const rdb::Field& field : hash->fields) visit(field.name);
  } else if (const auto* sorted = std::get_if<rdb::SortedSet>(&part)) {
    for (const rdb::Scored& scored : sorted->members) visit(scored.member);
  }
}

// Of a valid payload with several parts. The decoder only compares the names within each.
bool has_distinct_names(std::string_view payload, const rdb::Value& last_part,
                        uint64_t memory_bytes) {
  if (std::holds_alternative<rdb::List>(last_part) ||
      std::holds_alternative<rdb::Stream>(last_part)) {
    return true;
  }
  const auto source = [&](bool, const PassSorter::Offer& offer) {
    const auto offer_names = [&offer](const rdb::Value& part) {
      // Most comparisons then need no names.
      for_each_name_in(part, [&offer](std::string_view name) {
        offer({static_cast<double>(std::hash<std::string_view>()(name)), name});
      });
      return true;
    };
    const rdb::Parts parts{kDumpPartBytes, offer_names};
    return rdb::decode_unchecked(payload, &parts) && offer_names(last_part);
  };
  std::optional<std::string> previous;
  return PassSorter(memory_bytes, PassSorter::by_text)
      .for_each(source, PassSorter::kAll, [&previous](const PassSorter::Item& item) {
        const bool is_new = previous != item.text;
        previous = item.text;
        return is_new;
      });
}

}  // namespace

std::string encode_dump(const rdb::Value& value, FeatureLevel feature_level) {
  const auto* const string = std::get_if<rdb::String>(&value);
  const bool is_old = !feature_level.has_data_types() && string != nullptr;
  return is_old ? encode_old_dump(*string) : rdb::encode(value);
}

Result<ParsedDump> ParsedDump::parse(std::string_view payload, FeatureLevel feature_level,
                                     uint64_t value_bytes_max, uint64_t memory_bytes) {
  constexpr std::string_view kBadData = "ERR Bad data format";
  ParsedDump parsed;
  parsed.payload_ = payload;
  UnpackedSize size;
  std::optional<rdb::Value> value;
  if (const auto old = parse_old_dump(payload)) {
    size.add(value.emplace(rdb::String(*old)));
  } else if (feature_level.has_data_types()) {
    const rdb::Versions versions = rdb::versions_at(feature_level);
    value = measure_payload(payload, versions, size);
    if (!value && rdb::is_intact(payload, versions)) {
      const std::optional<std::string> type = rdb::unsupported_type(payload);
      if (!type || !feature_level.has_redis8()) return fail("{}", kBadData);
      return fail("{}: kvorum does not have the type {}", kBadData, *type);
    }
  }
  if (!value) return fail("ERR DUMP payload version or checksum are wrong");
  parsed.last_part_ = *std::move(value);
  parsed.has_parts_ = size.parts > 1;
  if (parsed.has_parts_ && !has_distinct_names(payload, parsed.last_part_, memory_bytes)) {
    return fail("{}", kBadData);
  }
  if (size.longest > value_bytes_max) return fail("{}", errors::kTooLong);
  const uint64_t rows_max = size_limits(feature_level).restored_rows_max;
  if (size.rows() > rows_max) {
    return fail(
        "ERR the value has too many elements to restore them at once: they would take more than {} "
        "rows in the store",
        rows_max);
  }
  return parsed;
}

void ParsedDump::for_each_part(const FunctionRef<bool(const rdb::Value& part)>& visit) const {
  const rdb::Parts parts{kDumpPartBytes, visit};
  if (!has_parts_ || rdb::decode_unchecked(payload_, &parts)) visit(last_part_);
}

std::optional<HandledValue> restored_value(Args args) {
  constexpr size_t kSmallBytes = 4096;
  constexpr size_t kExpansion = 2;
  const std::string_view payload = args[3];
  if (payload.size() <= kSmallBytes) return std::nullopt;
  UnpackedSize size;
  const std::optional<rdb::Value> last = measure_payload(payload, rdb::Versions::kAll, size);
  if (!last) return std::nullopt;
  const uint64_t bytes = size.rows() * kChangeOverhead + size.bytes;
  if (bytes <= kExpansion * payload.size()) return std::nullopt;
  if (size.parts > 1 && !has_distinct_names(payload, *last, kSortBytesMin)) return std::nullopt;
  // Scripts pay for handled values, but not for a payload that their level refuses.
  const bool is_new = !rdb::is_intact(payload, rdb::Versions::kUpToRedis7);
  return HandledValue{
      .key = args[1], .bytes_min = bytes, .level = is_new ? kRedis8 : FeatureLevel()};
}

}  // namespace kvorum::command
