#include "command/families.h"

#include <algorithm>
#include <limits>

#include "command/table.h"

namespace kvorum::command {

void add_families(CommandTable& table) {
  table.add(string_basic_commands());
  table.add(string_conditional_commands());
  table.add(string_increx_commands());
  table.add(string_lcs_commands());
  table.add(string_numbers_commands());
  table.add(string_ranges_commands());
  table.add(bitmap_commands());
  table.add(bitfield_commands());
  table.add(hyperloglog_commands());
  table.add(key_basic_commands());
  table.add(key_discovery_commands());
  table.add(key_dump_commands());
  table.add(key_expiry_commands());
  table.add(key_inspection_commands());
  table.add(key_selections_commands());
  table.add(key_walks_commands());
  table.add(hash_basic_commands());
  table.add(hash_expiry_commands());
  table.add(set_algebra_commands());
  table.add(set_basic_commands());
  table.add(stream_basic_commands());
  table.add(stream_disposal_commands());
  table.add(stream_groups_commands());
  table.add(stream_idempotence_commands());
  table.add(stream_info_commands());
  table.add(stream_pending_commands());
  table.add(stream_read_commands());
  table.add(list_blocking_commands());
  table.add(list_ends_commands());
  table.add(list_positions_commands());
  table.add(sort_commands());
  table.add(geo_basic_commands());
  table.add(geo_search_commands());
  table.add(zset_basic_commands());
  table.add(zset_blocking_commands());
  table.add(zset_combine_commands());
  table.add(zset_pop_commands());
  table.add(zset_ranges_commands());
}

bool check_type(const std::optional<storage::Record>& record, ValueType type, ReplyWriter& reply) {
  if (!record || record->header.type == type) return true;
  reply.error(errors::kWrongType);
  return false;
}

bool spend_elements(Keyspace& keys, uint64_t count, ReplyWriter& reply) {
  constexpr uint64_t kStepsPerElement = 50;
  constexpr uint64_t kMost = std::numeric_limits<uint64_t>::max() / kStepsPerElement;
  if (keys.spend(std::min(count, kMost) * kStepsPerElement)) return true;
  reply.leave_out();
  return false;
}

void update_string(Keyspace& keys, std::string_view key,
                   const std::optional<storage::Record>& record, std::string_view value,
                   EventKind event) {
  const Keyspace::Old old = record ? Keyspace::Old(record->header) : std::nullopt;
  keys.put(key, old, value, {.deadline = old ? old->deadline : 0, .event = event});
}

std::string_view type_name(ValueType type) {
  switch (type) {
    case ValueType::kString:
      return "string";
    case ValueType::kList:
      return "list";
    case ValueType::kSet:
      return "set";
    case ValueType::kZset:
      return "zset";
    case ValueType::kHash:
      return "hash";
    case ValueType::kStream:
      return "stream";
  }
  return "none";
}

}  // namespace kvorum::command
