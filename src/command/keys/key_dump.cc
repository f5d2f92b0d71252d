#include <optional>
#include <span>

#include "command/families.h"
#include "command/keys/dump.h"
#include "command/keys/dumped_types.h"
#include "command/types/arguments.h"
#include "state/cache/key_uses.h"

namespace kvorum::command {

using storage::Record;

namespace {

constexpr std::string_view kInvalidTtl = "ERR Invalid TTL value, must be >= 0";

struct RestoreOptions {
  bool replace = false;
  bool absolute = false;
  std::optional<uint64_t> idle_s;
  std::optional<uint8_t> frequency;
};

std::optional<RestoreOptions> parse_restore_options(Args args, ReplyWriter& reply) {
  RestoreOptions options;
  for (size_t i = 4; i < args.size(); ++i) {
    const bool has_value = i + 1 < args.size();
    if (is_word(args[i], "replace")) {
      options.replace = true;
    } else if (is_word(args[i], "absttl")) {
      options.absolute = true;
    } else if (is_word(args[i], "idletime") && has_value && !options.frequency) {
      options.idle_s = parse_count(args[++i], "ERR Invalid IDLETIME value, must be >= 0", reply);
      if (!options.idle_s) return std::nullopt;
    } else if (is_word(args[i], "freq") && has_value && !options.idle_s) {
      const std::optional<int64_t> count = parse_integer(args[++i], reply);
      if (!count) return std::nullopt;
      if (*count < 0 || *count > 255) {
        return refuse_call("ERR Invalid FREQ value, must be >= 0 and <= 255", reply);
      }
      options.frequency = static_cast<uint8_t>(*count);
    } else {
      return refuse_call(errors::kSyntax, reply);
    }
  }
  return options;
}

void dump_key(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<Record> record = keys.find_stored(args[1]);
  if (!record) return reply.null();
  const std::optional<std::string> payload = dump(keys, *record, reply);
  if (reply.incomplete()) return;
  payload ? reply.bulk(*payload) : reply.null();
}

// Only checks the syntax: Redis reports that the key exists before it reports other errors.
bool check_restore(Args args, ReplyWriter& reply) {
  return parse_restore_options(args, reply).has_value();
}

void restore(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<RestoreOptions> options = parse_restore_options(args, reply);
  if (!options) return;
  const Keyspace::Old old = keys.open_header(args[1]);
  if (old && !options->replace) {
    return reply.error("BUSYKEY Target key name already exists.");
  }
  const std::optional<int64_t> ttl = parse_integer(args[2], reply);
  if (!ttl) return;
  if (*ttl < 0) return reply.error(kInvalidTtl);
  Result<ParsedDump> value =
      ParsedDump::parse(args[3], keys.feature_level(), keys.value_bytes_max(), keys.sort_bytes());
  if (!value) return reply.error(value.error().message);
  const auto now = static_cast<int64_t>(keys.now());
  int64_t deadline = *ttl;  // 0: none
  if (*ttl != 0 && !options->absolute && __builtin_add_overflow(*ttl, now, &deadline)) {
    return reply.error(kInvalidTtl);
  }
  if (deadline != 0 && deadline <= now) {
    if (old) keys.remove(args[1], *old, events::kDel);
    return reply.ok();
  }
  keys.announce_new(args[1]);
  const DumpedType& type = dumped_type(value->last_part());
  const std::string stored = type.store(keys, *value);
  if (keys.failed()) return;
  keys.put(args[1], old, stored,
           {.type = type.type,
            .deadline = static_cast<UnixMillis>(deadline),
            .event = events::kRestore,
            .announce_new = false});
  if (KeyUses* uses = keys.uses(); uses != nullptr && uses->notes_writes(keys.database())) {
    uses->set(KeyUses::id_of(args[1]), keys.now(), options->idle_s.value_or(0), options->frequency);
  }
  reply.ok();
}

constexpr CommandSpec kKeyDumpRows[] = {
    {.name = "dump",
     .arity = 2,
     .flags = kFlagReadOnly,
     .keys = kOneKey,
     .group = "generic",
     .since = "2.6.0",
     .complexity = "O(N) where N is the length of the value",
     .summary = "Gives the value at a key in the form that RESTORE takes",
     .syntax = "key",
     .handler = Read{dump_key}},
    {.name = "restore",
     .arity = -4,
     .flags = kFlagWrite | kFlagDenyOom,
     .keys = kOneKey,
     .key_flags = "OW update",
     .group = "generic",
     .categories = "@keyspace @dangerous",
     .since = "2.6.0",
     .complexity = "O(N) where N is the length of the value",
     .summary = "Makes a key from what DUMP gave",
     .syntax = "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
     .handler = Write{restore, restored_value},
     .check = check_restore,
     .value_frame_bytes = kDumpFrameBytesMax},
};

}  // namespace

std::span<const CommandSpec> key_dump_commands() {
  return kKeyDumpRows;
}

}  // namespace kvorum::command
