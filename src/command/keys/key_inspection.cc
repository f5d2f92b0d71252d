#include <algorithm>
#include <span>
#include <vector>

#include "command/families.h"
#include "command/keys/encoding.h"
#include "state/cache/cache_rules.h"
#include "state/cache/key_uses.h"
#include "state/collection/size.h"

namespace kvorum::command {

using storage::Record;

namespace {

// Redis sends no `keymiss` notification for these commands.
constexpr Keyspace::Miss kQuiet = Keyspace::Miss::kQuiet;

void object_encoding(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<Record> record = keys.find_stored(args[2], kQuiet);
  if (record && record->header.type == storage::kChunkedString) return reply.bulk("raw");
  record ? reply.bulk(redis_encoding(keys, *record)) : reply.null();
}

EvictionPolicy policy_of(Keyspace& keys) {
  return CacheRules::read(keys.view()).value_or(CacheRules()).limit_of(keys.database()).policy;
}

// Members differ in what they know of uses, so nothing that is logged may depend on it.
std::optional<KeyUses::Use> use_of_key(Keyspace& keys, std::string_view key, ReplyWriter& reply) {
  if (keys.uses() != nullptr && !keys.in_write()) {
    return keys.uses()->use_of(KeyUses::id_of(key), keys.now());
  }
  reply.error("ERR a script that writes cannot ask how a key was used: ask before the script");
  return std::nullopt;
}

void object_freq(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (!keys.find_header(args[2], kQuiet)) return reply.null();
  if (!goes_by_frequency(policy_of(keys))) {
    return reply.error(
        "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note "
        "that when switching between policies at runtime LRU and LFU data will take some time to "
        "adjust.");
  }
  if (const auto use = use_of_key(keys, args[2], reply)) reply.integer(use->frequency);
}

void object_idletime(Keyspace& keys, Args args, ReplyWriter& reply) {
  if (!keys.find_header(args[2], kQuiet)) return reply.null();
  const EvictionPolicy policy = policy_of(keys);
  if (policy == EvictionPolicy::kNone) {
    return reply.error("ERR Idle time is not tracked: reads do not change a key");
  }
  if (goes_by_frequency(policy)) {
    return reply.error(
        "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when "
        "switching between policies at runtime LRU and LFU data will take some time to adjust.");
  }
  if (const auto use = use_of_key(keys, args[2], reply)) {
    reply.integer(static_cast<int64_t>(use->idle_ms / 1000));
  }
}

void object_refcount(Keyspace& keys, Args args, ReplyWriter& reply) {
  keys.find_header(args[2], kQuiet) ? reply.integer(1) : reply.null();
}

void object_help(Keyspace& keys, Args, ReplyWriter& reply) {
  // A script in the log may store this reply.
  const bool tracks = keys.feature_level().has_caches();
  const std::string_view lines[] = {
      "OBJECT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
      "ENCODING <key>",
      "    How Redis would keep the value at <key>: int, embstr, listpack and so on.",
      "FREQ <key>",
      tracks ? "    The logarithmic access counter of <key>, with an LFU policy."
             : "    An error: access frequency is not tracked.",
      "IDLETIME <key>",
      tracks ? "    Seconds since <key> was last used, with any other eviction policy."
             : "    An error: access time is not tracked.",
      "REFCOUNT <key>",
      "    1 if there is such a key.",
      "HELP",
      "    Print this help.",
  };
  reply.simple_lines(lines);
}

// How many elements of a large collection MEMORY USAGE measures. nullopt: an error reply was
// written.
std::optional<uint64_t> parse_samples(Args options, ReplyWriter& reply) {
  constexpr uint64_t kUsual = 100;
  constexpr uint64_t kMost = 10'000;
  uint64_t samples = kUsual;
  for (size_t i = 0; i < options.size(); i += 2) {
    const bool known = is_word(options[i], "samples") && i + 1 < options.size();
    const std::optional<int64_t> count =
        known ? parse_integer(options[i + 1], reply) : std::optional<int64_t>(-1);
    if (!count) return std::nullopt;
    if (*count < 0) return refuse_call(errors::kSyntax, reply);
    samples = *count == 0 ? kMost : std::min(static_cast<uint64_t>(*count), kMost);
  }
  return samples;
}

void memory_usage(Keyspace& keys, Args args, ReplyWriter& reply) {
  const std::optional<uint64_t> samples = parse_samples(args.subspan(3), reply);
  if (!samples) return;
  const std::optional<Record> record = keys.find_stored(args[2], kQuiet);
  if (!record) return reply.null();
  const uint64_t bytes = bytes_of_key_rows(keys, args[2], *record);
  if (!spend_elements(keys, *samples, reply)) return;
  reply.integer(static_cast<int64_t>(bytes + estimate_element_rows(keys, *record, *samples)));
}

void memory_help(Keyspace& keys, Args, ReplyWriter& reply) {
  // A script in the log may store this reply.
  const std::string_view own_lines[] = {
      "MEMORY <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
      "USAGE <key> [SAMPLES <count>]",
      keys.feature_level().has_redis_sizes()
          ? "    The bytes that <key> and its value count for in a cache. For a large collection, "
            "this"
          : "    About how many bytes <key> and its value take in the store. For a large "
            "collection, this",
      "    is estimated from <count> of its elements: 100 by default, at most 10000, which 0 "
      "means.",
      "HELP",
      "    Print this help.",
  };
  static constexpr std::string_view kAboutNode[] = {
      "DOCTOR", "    Report this node's memory problems.",
      "PURGE",  "    Return unused memory to the system.",
      "STATS",  "    Show what this node uses its memory for.",
  };
  std::vector<std::string_view> lines(std::begin(own_lines), std::end(own_lines));
  if (keys.feature_level().has_redis8()) {
    lines.insert(lines.begin() + 1, std::begin(kAboutNode), std::end(kAboutNode));
  }
  reply.simple_lines(lines);
}

constexpr KeyRange kSubcommandKey{2, 2, 1};

constexpr CommandSpec kKeyInspectionRows[] = {
    {.name = "object",
     .arity = -2,
     .group = "generic",
     .categories = "@slow",
     .since = "2.2.3",
     .complexity = "Depends on the subcommand",
     .summary = "Looks at how a key is kept",
     .handler = Container{}},
    {.name = "object|encoding",
     .arity = 3,
     .flags = kFlagReadOnly,
     .keys = kSubcommandKey,
     .key_flags = "RO",
     .group = "generic",
     .since = "2.2.3",
     .complexity = "O(1)",
     .summary = "Gives the encoding that Redis would choose for the value at a key",
     .syntax = "key",
     .tips = "nondeterministic_output",
     .handler = Read{object_encoding}},
    {.name = "object|freq",
     .arity = 3,
     .flags = kFlagReadOnly,
     .keys = kSubcommandKey,
     .key_flags = "RO",
     .group = "generic",
     .since = "4.0.0",
     .complexity = "O(1)",
     .summary = "Gives the logarithmic access counter of a key",
     .syntax = "key",
     .tips = "nondeterministic_output",
     .handler = Read{object_freq}},
    {.name = "object|idletime",
     .arity = 3,
     .flags = kFlagReadOnly,
     .keys = kSubcommandKey,
     .key_flags = "RO",
     .group = "generic",
     .since = "2.2.3",
     .complexity = "O(1)",
     .summary = "Gives the seconds since a key was last used",
     .syntax = "key",
     .tips = "nondeterministic_output",
     .handler = Read{object_idletime}},
    {.name = "object|refcount",
     .arity = 3,
     .flags = kFlagReadOnly,
     .keys = kSubcommandKey,
     .key_flags = "RO",
     .group = "generic",
     .since = "2.2.3",
     .complexity = "O(1)",
     .summary = "Gives 1 for every key there is",
     .syntax = "key",
     .tips = "nondeterministic_output",
     .handler = Read{object_refcount}},
    {.name = "object|help",
     .arity = 2,
     .flags = kFlagLoading | kFlagStale,
     .group = "generic",
     .since = "6.2.0",
     .complexity = "O(1)",
     .summary = "Explains the subcommands",
     .handler = Read{object_help}},
    {.name = "memory",
     .arity = -2,
     .group = "server",
     .since = "4.0.0",
     .complexity = "Depends on the subcommand",
     .summary = "Looks at memory",
     .handler = Container{}},
    {.name = "memory|usage",
     .arity = -3,
     .flags = kFlagReadOnly,
     .keys = kSubcommandKey,
     .key_flags = "RO",
     .group = "server",
     .since = "4.0.0",
     .complexity = "O(1)",
     .summary = "Estimates the size of a key and its value",
     .syntax = "key [SAMPLES count]",
     .handler = Read{memory_usage}},
    {.name = "memory|help",
     .arity = 2,
     .flags = kFlagLoading | kFlagStale,
     .group = "server",
     .since = "4.0.0",
     .complexity = "O(1)",
     .summary = "Explains the subcommands",
     .handler = Read{memory_help}},
};

}  // namespace

std::span<const CommandSpec> key_inspection_commands() {
  return kKeyInspectionRows;
}

}  // namespace kvorum::command
