// What consumers do with entries that they are done with: XACKDEL, XDELEX, XNACK.

#include <fmt/format.h>

#include "command/streams/stream_common.h"
#include "command/types/arguments.h"

namespace kvorum::command {

using storage::Record;

namespace {

// The reply for each id.
constexpr int64_t kEntryNotFound = -1;
constexpr int64_t kEntryDeleted = 1;
constexpr int64_t kEntryReferenced = 2;

struct IdListErrors {
  std::string_view not_positive;
  std::string_view too_few;
};

// Parses `numids id...` at `i`, and moves `i` to the last id. False: an error reply was written.
bool parse_id_list(Args args, size_t& i, const IdListErrors& texts, Args& ids, ReplyWriter& reply) {
  const std::optional<int64_t> count = parse_integer(args[i]);
  if (!count || *count < 1) return fail_parsing(texts.not_positive, reply);
  if (static_cast<size_t>(*count) >= args.size() - i) return fail_parsing(texts.too_few, reply);
  ids = args.subspan(i + 1, static_cast<size_t>(*count));
  i += ids.size();
  return true;
}

struct EntryDeletion {
  ReferencePolicy policy = ReferencePolicy::kKeep;
  Args ids;
};

bool parse_entry_deletion(Args args, EntryDeletion& deletion, ReplyWriter& reply) {
  constexpr IdListErrors kTexts{"ERR Number of IDs must be a positive integer",
                                "ERR The `numids` parameter must match the number of arguments"};
  bool has_policy = false;
  for (size_t i = 0; i < args.size(); ++i) {
    if (const auto policy = parse_reference_policy(args[i]); policy && !has_policy) {
      deletion.policy = *policy;
      has_policy = true;
    } else if (is_word(args[i], "ids") && i + 1 < args.size()) {
      if (!parse_id_list(args, ++i, kTexts, deletion.ids, reply)) return false;
    } else {
      return fail_parsing(errors::kSyntax, reply);
    }
  }
  return !deletion.ids.empty() || fail_parsing("ERR IDS option is required", reply);
}

void write_entries_not_found(size_t count, ReplyWriter& reply) {
  reply.array(count);
  for (size_t i = 0; i < count; ++i) reply.integer(kEntryNotFound);
}

void xdelex(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<Record> record = keys.open_stored(args[1]);
  if (!check_type(record, ValueType::kStream, reply)) return;
  EntryDeletion deletion;
  if (!parse_entry_deletion(args.subspan(2), deletion, reply)) return;
  if (!record) return write_entries_not_found(deletion.ids.size(), reply);
  const std::optional<std::vector<StreamId>> ids = parse_ids(deletion.ids, 0, reply);
  if (!ids) return;
  StreamEdit stream(keys, args[1], record);
  StreamReferences references(stream, deletion.policy);
  reply.array(ids->size());
  for (const StreamId id : *ids) {
    if (references.prepare_removal(id)) {
      reply.integer(stream.remove(id) ? kEntryDeleted : kEntryNotFound);
    } else {
      reply.integer(kEntryReferenced);
    }
  }
  references.save();
  stream.finish();
}

void xackdel(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<Record> record = keys.open_stored(args[1]);
  if (!check_type(record, ValueType::kStream, reply)) return;
  EntryDeletion deletion;
  if (!parse_entry_deletion(args.subspan(3), deletion, reply)) return;
  if (!record) return write_entries_not_found(deletion.ids.size(), reply);
  StreamEdit stream(keys, args[1], record);
  std::optional<StreamGroup> group = StreamGroup::find(stream, args[2]);
  if (!group) return write_entries_not_found(deletion.ids.size(), reply);
  const std::optional<std::vector<StreamId>> ids = parse_ids(deletion.ids, 0, reply);
  if (!ids) return;
  const uint64_t pending = group->pending();
  std::vector<bool> acknowledged;
  for (const StreamId id : *ids) acknowledged.push_back(group->erase_pending(id));
  if (group->pending() != pending) group->save();
  StreamReferences references(stream, deletion.policy);
  reply.array(ids->size());
  for (size_t i = 0; i < ids->size(); ++i) {
    if (!acknowledged[i]) {
      reply.integer(kEntryNotFound);
    } else if (references.prepare_removal((*ids)[i])) {
      stream.remove((*ids)[i]);
      reply.integer(kEntryDeleted);
    } else {
      reply.integer(kEntryReferenced);
    }
  }
  references.save();
  stream.finish();
}

struct NackOptions {
  Args ids;
  bool silent = false;  // the last delivery does not count
  bool force = false;
  std::optional<uint64_t> deliveries;
};

bool parse_xnack(Args args, NackOptions& options, ReplyWriter& reply) {
  constexpr IdListErrors kTexts{"ERR numids must be a positive integer",
                                "ERR number of IDs doesn't match numids"};
  if (is_word(args[3], "silent")) {
    options.silent = true;
  } else if (is_word(args[3], "fatal")) {
    options.deliveries = kDeliveriesMax;
  } else if (!is_word(args[3], "fail")) {
    return fail_parsing("ERR mode must be SILENT, FAIL, or FATAL", reply);
  }
  for (size_t i = 4; i < args.size(); ++i) {
    const bool has_value = i + 1 < args.size();
    if (is_word(args[i], "force")) {
      options.force = true;
    } else if (has_value && is_word(args[i], "ids")) {
      if (!parse_id_list(args, ++i, kTexts, options.ids, reply)) return false;
    } else if (has_value && is_word(args[i], "retrycount")) {
      options.deliveries =
          parse_count(args[++i], "ERR Invalid RETRYCOUNT value, must be >= 0", reply);
      if (!options.deliveries) return false;
    } else {
      return fail_parsing(fmt::format("ERR Unrecognized XNACK option '{}'", printed_name(args[i])),
                          reply);
    }
  }
  return !options.ids.empty() || fail_parsing("ERR syntax error, expected IDS keyword", reply);
}

void xnack(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<Record> record = keys.open_stored(args[1]);
  if (!check_type(record, ValueType::kStream, reply)) return;
  if (!record) return write_no_key_or_group(args[1], args[2], reply);
  Stream stream(keys, record->value);
  std::optional<StreamGroup> group = StreamGroup::find(stream, args[2]);
  if (!group) return write_no_key_or_group(args[1], args[2], reply);
  NackOptions options;
  if (!parse_xnack(args, options, reply)) return;
  const std::optional<std::vector<StreamId>> ids = parse_ids(options.ids, 0, reply);
  if (!ids) return;
  int64_t released = 0;
  for (const StreamId id : *ids) {
    const std::optional<PendingEntry> pending = group->find_pending(id);
    if (!pending && !(options.force && stream.contains(id))) continue;
    uint64_t deliveries = pending ? pending->deliveries : 0;
    if (options.silent && deliveries > 0) --deliveries;
    group->release(id, options.deliveries.value_or(deliveries));
    ++released;
  }
  if (released > 0) group->save();
  reply.integer(released);
}

constexpr CommandSpec kStreamDisposalRows[] = {
    {.name = "xdelex",
     .arity = -5,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW delete",
     .group = "stream",
     .since = "8.2.0",
     .complexity = "O(N) where N is the number of ids, for each group with DELREF or ACKED",
     .summary = "Removes entries from a stream, taking its consumer groups into account",
     .syntax = "key [KEEPREF | DELREF | ACKED] IDS <numids:integer id [id ...]>",
     .handler = Write{xdelex},
     .level = kRedis8},
    {.name = "xackdel",
     .arity = -6,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update delete",
     .group = "stream",
     .since = "8.2.0",
     .complexity = "O(N) where N is the number of ids, for each group with DELREF or ACKED",
     .summary = "Acknowledges entries and removes them from the stream",
     .syntax = "key group [KEEPREF | DELREF | ACKED] IDS <numids:integer id [id ...]>",
     .handler = Write{xackdel},
     .level = kRedis8},
    {.name = "xnack",
     .arity = -7,
     .flags = kFlagWrite | kFlagFast,
     .keys = kOneKey,
     .key_flags = "RW update",
     .group = "stream",
     .since = "8.8.0",
     .complexity = "O(N) where N is the number of ids",
     .summary = "Releases pending entries, so that any consumer can claim them immediately",
     .syntax = "key group <SILENT | FAIL | FATAL> IDS <numids:integer id [id ...]> "
               "[RETRYCOUNT count] [FORCE]",
     .handler = Write{xnack},
     .level = kRedis8},
};

}  // namespace

std::span<const CommandSpec> stream_disposal_commands() {
  return kStreamDisposalRows;
}

}  // namespace kvorum::command
