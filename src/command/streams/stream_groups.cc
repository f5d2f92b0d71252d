// Consumer groups of streams: XGROUP and XACK.

#include <fmt/format.h>

#include <algorithm>

#include "command/streams/stream_common.h"
#include "command/types/arguments.h"

namespace kvorum::command {

using storage::Record;

namespace {

constexpr KeyRange kGroupKey{2, 2, 1};

void write_group_syntax_error(Args args, ReplyWriter& reply) {
  reply.error(fmt::format(
      "ERR unknown subcommand or wrong number of arguments for '{}'. Try XGROUP HELP.", args[1]));
}

struct GroupOptions {
  bool make_stream = false;
  std::optional<int64_t> read;
};

// The options of XGROUP CREATE and SETID. nullopt: an error reply was written.
std::optional<GroupOptions> parse_group_options(Args args, bool creates, ReplyWriter& reply) {
  GroupOptions options;
  for (size_t i = 5; i < args.size(); ++i) {
    if (creates && is_word(args[i], "mkstream")) {
      options.make_stream = true;
    } else if (is_word(args[i], "entriesread") && i + 1 < args.size()) {
      const std::optional<int64_t> read = parse_integer(args[++i], reply);
      if (!read) return std::nullopt;
      if (*read < -1) return refuse_call("ERR value for ENTRIESREAD must be positive or -1", reply);
      options.read = *read < 0 ? std::nullopt : read;
    } else {
      write_group_syntax_error(args, reply);
      return std::nullopt;
    }
  }
  const size_t most = creates ? 8 : 7;
  if (args.size() <= most) return options;
  write_group_syntax_error(args, reply);
  return std::nullopt;
}

// The stream that a subcommand changes. nullopt: an error reply was written.
std::optional<StreamEdit> open_stream_of_groups(Keyspace& keys, Args args, bool may_create,
                                                ReplyWriter& reply) {
  const std::optional<Record> record = keys.open_stored(args[2]);
  if (!check_type(record, ValueType::kStream, reply)) return std::nullopt;
  if (!record && !may_create) {
    reply.error(
        "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "
        "use the MKSTREAM option to create an empty stream automatically.");
    return std::nullopt;
  }
  return std::optional<StreamEdit>(std::in_place, keys, args[2], record);
}

std::optional<StreamGroup> find_group(StreamEdit& stream, Args args, ReplyWriter& reply) {
  std::optional<StreamGroup> group = StreamGroup::find(stream, args[3]);
  if (!group) write_no_group(args[3], args[2], reply);
  return group;
}

// A group cannot have read more entries than were added.
std::optional<int64_t> entries_read(const Keyspace& keys, const Stream& stream,
                                    const GroupOptions& options) {
  if (!options.read || !keys.feature_level().has_later_options()) return options.read;
  return static_cast<int64_t>(std::min(static_cast<uint64_t>(*options.read), stream.head().added));
}

void xgroup_create(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<GroupOptions> options = parse_group_options(args, true, reply);
  if (!options) return;
  auto stream = open_stream_of_groups(keys, args, options->make_stream, reply);
  if (!stream) return;
  const std::optional<StreamId> last =
      args[4] == "$" ? stream->head().last : parse_id(args[4], reply);
  if (!last) return;
  if (StreamGroup::find(*stream, args[3])) {
    return reply.error("BUSYGROUP Consumer Group name already exists");
  }
  StreamGroup group = StreamGroup::create(*stream, args[3]);
  group.set_progress(*last, entries_read(keys, *stream, *options));
  group.save();
  stream->tell(events::kXGroupCreate);
  stream->finish();
  reply.ok();
}

void xgroup_setid(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<GroupOptions> options = parse_group_options(args, false, reply);
  if (!options) return;
  auto stream = open_stream_of_groups(keys, args, false, reply);
  if (!stream) return;
  std::optional<StreamGroup> group = find_group(*stream, args, reply);
  if (!group) return;
  std::optional<StreamId> last = stream->head().last;
  if (args[4] == "-" || args[4] == "+") {
    last = args[4] == "-" ? StreamId{} : kStreamIdMax;
  } else if (args[4] != "$") {
    last = parse_id(args[4], reply);
  }
  if (!last) return;
  group->set_progress(*last, entries_read(keys, *stream, *options));
  group->save();
  stream->tell(events::kXGroupSetId);
  stream->finish();
  reply.ok();
}

void xgroup_destroy(Keyspace& keys, Args args, ReplyWriter& reply) {
  auto stream = open_stream_of_groups(keys, args, false, reply);
  if (!stream) return;
  if (!StreamGroup::find(*stream, args[3])) return reply.integer(0);
  StreamGroup::destroy(keys, *stream, args[3]);
  stream->tell(events::kXGroupDestroy);
  stream->finish();
  reply.integer(1);
}

void xgroup_createconsumer(Keyspace& keys, Args args, ReplyWriter& reply) {
  auto stream = open_stream_of_groups(keys, args, false, reply);
  if (!stream) return;
  std::optional<StreamGroup> group = find_group(*stream, args, reply);
  if (!group) return;
  if (group->find_consumer(args[4])) return reply.integer(0);
  open_consumer(keys, *stream, *group, args[4]);
  group->save();
  stream->finish();
  reply.integer(1);
}

void xgroup_delconsumer(Keyspace& keys, Args args, ReplyWriter& reply) {
  auto stream = open_stream_of_groups(keys, args, false, reply);
  if (!stream) return;
  std::optional<StreamGroup> group = find_group(*stream, args, reply);
  if (!group) return;
  const std::optional<uint32_t> consumer = group->find_consumer(args[4]);
  if (!consumer) return reply.integer(0);
  const uint64_t pending = group->consumer(*consumer).pending;
  const uint64_t pending_max = keys.size_limits().forgotten_max;
  if (pending > pending_max) {
    return reply.error(fmt::format(
        "ERR all other writes would wait too long for this one, so nothing was done: the consumer "
        "has {} pending entries. Acknowledge them or give them to another consumer (XAUTOCLAIM), "
        "until there are at most {}",
        pending, pending_max));
  }
  group->remove_consumer(*consumer);
  group->save();
  stream->tell(events::kXGroupDelConsumer);
  stream->finish();
  reply.integer(static_cast<int64_t>(pending));
}

void xgroup_help(Keyspace&, Args, ReplyWriter& reply) {
  static constexpr std::string_view kLines[] = {
      "XGROUP <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
      "CREATE <key> <groupname> <id|$> [option]",
      "    Create a new consumer group. Options are:",
      "    * MKSTREAM",
      "      Create the empty stream if it does not exist.",
      "    * ENTRIESREAD entries_read",
      "      Set the group's entries_read counter (internal use).",
      "CREATECONSUMER <key> <groupname> <consumer>",
      "    Create a new consumer in the specified group.",
      "DELCONSUMER <key> <groupname> <consumer>",
      "    Remove the specified consumer.",
      "DESTROY <key> <groupname>",
      "    Remove the specified group.",
      "SETID <key> <groupname> <id|$> [ENTRIESREAD entries_read]",
      "    Set the current group ID and entries_read counter.",
      "HELP",
      "    Prints this help.",
  };
  reply.simple_lines(kLines);
}

void xack(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<Record> record = keys.open_stored(args[1]);
  if (!check_type(record, ValueType::kStream, reply)) return;
  if (!record) return reply.integer(0);
  Stream stream(keys, record->value);
  std::optional<StreamGroup> group = StreamGroup::find(stream, args[2]);
  if (!group) return reply.integer(0);
  const std::optional<std::vector<StreamId>> ids = parse_ids(args, 3, reply);
  if (!ids) return;
  const auto acknowledged =
      std::ranges::count_if(*ids, [&group](StreamId id) { return group->erase_pending(id); });
  if (acknowledged > 0) group->save();
  reply.integer(acknowledged);
}

constexpr CommandSpec kStreamGroupRows[] = {
    {.name = "xgroup",
     .arity = -2,
     .group = "stream",
     .categories = "@slow",
     .since = "5.0.0",
     .complexity = "Depends on the subcommand",
     .summary = "Changes the consumer groups of a stream",
     .handler = Container{},
     .level = kDataTypes},
    {.name = "xgroup|create",
     .arity = -5,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kGroupKey,
     .key_flags = "RW insert",
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(1)",
     .summary = "Creates a consumer group",
     .syntax = "key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read:integer]",
     .handler = Write{xgroup_create},
     .check = parses<parse_group_options, true>,
     .level = kDataTypes},
    {.name = "xgroup|setid",
     .arity = -5,
     .flags = kFlagWrite,
     .keys = kGroupKey,
     .key_flags = "RW update",
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(1)",
     .summary = "Sets the id after which a group reads",
     .syntax = "key group <id | $> [ENTRIESREAD entriesread:integer]",
     .handler = Write{xgroup_setid},
     .check = parses<parse_group_options, false>,
     .level = kDataTypes},
    {.name = "xgroup|destroy",
     .arity = 4,
     .flags = kFlagWrite,
     .keys = kGroupKey,
     .key_flags = "RW delete",
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(1)",
     .summary = "Removes a consumer group",
     .syntax = "key group",
     .handler = Write{xgroup_destroy},
     .level = kDataTypes},
    {.name = "xgroup|createconsumer",
     .arity = 5,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kGroupKey,
     .key_flags = "RW insert",
     .group = "stream",
     .since = "6.2.0",
     .complexity = "O(1)",
     .summary = "Adds a consumer to a group",
     .syntax = "key group consumer",
     .handler = Write{xgroup_createconsumer},
     .level = kDataTypes},
    {.name = "xgroup|delconsumer",
     .arity = 5,
     .flags = kFlagWrite,
     .keys = kGroupKey,
     .key_flags = "RW delete",
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(N) where N is the number of pending entries of the consumer",
     .summary = "Removes a consumer and its pending entries from a group",
     .syntax = "key group consumer",
     .handler = Write{xgroup_delconsumer},
     .level = kDataTypes},
    {.name = "xgroup|help",
     .arity = 2,
     .flags = kFlagLoading | kFlagStale,
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(1)",
     .summary = "Explains the subcommands",
     .handler = Read{xgroup_help},
     .level = kDataTypes},
    {.name = "xack",
     .arity = -4,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "stream",
     .since = "5.0.0",
     .complexity = "O(N) where N is the number of ids",
     .summary = "Acknowledges entries, which are no longer pending then",
     .syntax = "key group id [id ...]",
     .handler = Write{xack},
     .level = kDataTypes},
};

}  // namespace

std::span<const CommandSpec> stream_groups_commands() {
  return kStreamGroupRows;
}

}  // namespace kvorum::command
