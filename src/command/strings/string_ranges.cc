#include <algorithm>

#include "base/parse_number.h"
#include "command/families.h"
#include "command/strings/string_access.h"
#include "command/types/arguments.h"

namespace kvorum::command {

namespace {

std::optional<uint64_t> parse_setrange_offset(Args args, ReplyWriter& reply) {
  return parse_count(args[2], "ERR offset is out of range", reply);
}

void append(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<StringValue> old = open_string(keys, args[1], reply);
  if (!old) return;
  const uint64_t size = old->size() + args[2].size();
  if (size > keys.value_bytes_max()) return reply.error(errors::kTooLong);
  patch_string(keys, args[1], *old, {old->size(), args[2]}, events::kAppend);
  reply.integer(static_cast<int64_t>(size));
}

void strlen(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<StringValue> value = find_string(keys, args[1], reply);
  if (value) reply.integer(static_cast<int64_t>(value->size()));
}

void getrange(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<int64_t> from = parse_integer(args[2], reply);
  if (!from) return;
  const std::optional<int64_t> to = parse_integer(args[3], reply);
  if (!to) return;
  const std::optional<StringValue> value = find_string(keys, args[1], reply);
  if (!value) return;
  const auto size = static_cast<int64_t>(value->size());
  // If both positions count from the end and are in the wrong order, the result is empty. Clamping
  // them would return the first byte.
  if (size == 0 || (*from < 0 && *to < 0 && *from > *to)) return reply.bulk({});
  const int64_t first = std::max<int64_t>(*from < 0 ? size + *from : *from, 0);
  const int64_t last = std::min(std::max<int64_t>(*to < 0 ? size + *to : *to, 0), size - 1);
  if (first > last) return reply.bulk({});
  write_string_range(*value, static_cast<uint64_t>(first), static_cast<uint64_t>(last + 1), reply);
}

void setrange(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<uint64_t> parsed = parse_setrange_offset(args, reply);
  if (!parsed) return;
  const uint64_t offset = *parsed;
  const std::string_view part = args[3];
  const std::optional<StringValue> old = open_string(keys, args[1], reply);
  if (!old) return;
  const uint64_t old_size = old->size();
  if (part.empty()) return reply.integer(static_cast<int64_t>(old_size));
  // No overflow: the offset is below 2^63, and an argument is far shorter.
  const uint64_t end = offset + part.size();
  if (end > keys.value_bytes_max()) return reply.error(errors::kTooLong);
  patch_string(keys, args[1], *old, {offset, part}, events::kSetRange);
  reply.integer(static_cast<int64_t>(std::max(old_size, end)));
}

std::optional<HandledValue> handled_by_setrange(Args args) {
  // Larger than any value. SETRANGE refuses such an offset.
  constexpr uint64_t kOffsetMax = uint64_t{1} << 30;
  const uint64_t offset = parse_number<uint64_t>(args[2]).value_or(0);
  return HandledValue{.key = args[1], .padded_to = std::min(offset, kOffsetMax)};
}

constexpr CommandSpec kStringRangesRows[] = {
    {.name = "append",
     .arity = 3,
     .flags = kFlagWrite | kFlagDenyOom | kFlagFast | kFlagEditsString,
     .keys = kOneKey,
     .key_flags = "RW insert",
     .group = "string",
     .since = "2.0.0",
     .complexity = "O(N) where N is the length of what is written",
     .summary = "Adds to the end of the string at a key",
     .syntax = "key value",
     .handler = Write{append, handled_value}},
    {.name = "strlen",
     .arity = 2,
     .flags = kFlagReadOnly | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RO",
     .group = "string",
     .since = "2.2.0",
     .complexity = "O(1)",
     .summary = "Gives the length of the string at a key",
     .syntax = "key",
     .handler = Read{strlen}},
    {.name = "getrange",
     .arity = 4,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "string",
     .since = "2.4.0",
     .complexity = "O(N) where N is the length of what is given",
     .summary = "Gives a part of the string at a key",
     .syntax = "key start end",
     .handler = Read{getrange}},
    {.name = "substr",
     .arity = 4,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "string",
     .since = "1.0.0",
     .complexity = "O(N) where N is the length of what is given",
     .summary = "Gives a part of the string at a key: the old name of GETRANGE",
     .syntax = "key start end",
     .handler = Read{getrange}},
    {.name = "setrange",
     .arity = 4,
     .flags = kFlagWrite | kFlagDenyOom | kFlagEditsString,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "string",
     .since = "2.2.0",
     .complexity = "O(N) where N is the length of what is written",
     .summary = "Overwrites a part of the string at a key, growing it as needed",
     .syntax = "key offset value",
     .handler = Write{setrange, handled_by_setrange},
     .check = parses<parse_setrange_offset>},
};

}  // namespace

std::span<const CommandSpec> string_ranges_commands() {
  return kStringRangesRows;
}

}  // namespace kvorum::command
