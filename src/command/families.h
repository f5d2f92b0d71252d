// What every file of commands includes (string_basic.cc, key_expiry.cc, …). Such a file defines
// handlers and, at its end, their rows, which it returns through one of the functions below.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/feature_level.h"
#include "command/handled_value.h"
#include "command/parse.h"
#include "command/spec.h"
#include "state/keyspace.h"

namespace kvorum::command {

class CommandTable;
using resp::ReplyWriter;
using storage::ValueType;

// True if the key does not exist or has this type; otherwise writes the error reply.
[[nodiscard]] bool check_type(const std::optional<storage::Record>& record, ValueType type,
                              ReplyWriter& reply);

// Call this before a read visits `count` elements of a collection. False: it would take too long,
// and the reply is left out.
[[nodiscard]] bool spend_elements(Keyspace& keys, uint64_t count, ReplyWriter& reply);

// For commands that change a string instead of replacing it. `record` is what open() returned.
// The key keeps its deadline.
void update_string(Keyspace& keys, std::string_view key,
                   const std::optional<storage::Record>& record, std::string_view value,
                   EventKind event);

// The name of a type in the reply of TYPE.
std::string_view type_name(ValueType type);

// The rows of each file. add_families() must call every one of these.
std::span<const CommandSpec> string_basic_commands();
std::span<const CommandSpec> string_conditional_commands();
std::span<const CommandSpec> string_increx_commands();
std::span<const CommandSpec> string_lcs_commands();
std::span<const CommandSpec> string_numbers_commands();
std::span<const CommandSpec> string_ranges_commands();
std::span<const CommandSpec> bitmap_commands();
std::span<const CommandSpec> bitfield_commands();
std::span<const CommandSpec> hyperloglog_commands();
std::span<const CommandSpec> key_basic_commands();
std::span<const CommandSpec> key_discovery_commands();
std::span<const CommandSpec> key_dump_commands();
std::span<const CommandSpec> key_expiry_commands();
std::span<const CommandSpec> key_inspection_commands();
std::span<const CommandSpec> key_selections_commands();
std::span<const CommandSpec> key_walks_commands();
std::span<const CommandSpec> hash_basic_commands();
std::span<const CommandSpec> hash_expiry_commands();
std::span<const CommandSpec> set_algebra_commands();
std::span<const CommandSpec> set_basic_commands();
std::span<const CommandSpec> stream_basic_commands();
std::span<const CommandSpec> stream_disposal_commands();
std::span<const CommandSpec> stream_groups_commands();
std::span<const CommandSpec> stream_idempotence_commands();
std::span<const CommandSpec> stream_info_commands();
std::span<const CommandSpec> stream_pending_commands();
std::span<const CommandSpec> stream_read_commands();
std::span<const CommandSpec> list_blocking_commands();
std::span<const CommandSpec> list_ends_commands();
std::span<const CommandSpec> list_positions_commands();
std::span<const CommandSpec> sort_commands();
std::span<const CommandSpec> geo_basic_commands();
std::span<const CommandSpec> geo_search_commands();
std::span<const CommandSpec> zset_basic_commands();
std::span<const CommandSpec> zset_blocking_commands();
std::span<const CommandSpec> zset_combine_commands();
std::span<const CommandSpec> zset_pop_commands();
std::span<const CommandSpec> zset_ranges_commands();

// Adds the rows of all families to a table. src/server adds its local commands.
void add_families(CommandTable& table);

}  // namespace kvorum::command
