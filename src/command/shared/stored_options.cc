#include "command/shared/stored_options.h"

#include <set>

#include "base/bytes.h"
#include "base/feature_level.h"
#include "state/collection/packed.h"
#include "state/collection/stored.h"
#include "state/keyspace.h"

namespace kvorum::command {
namespace {

std::string option_row(std::string_view name) {
  return std::string(kAfterBodies).append("C").append(name);
}

void share_option(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  write_option(keys, args[1], args[2]);
  reply.ok();
}

void set_secret_prefixes(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  std::vector<std::string> prefixes;
  if (args[1] == "ADD") prefixes = read_secret_prefixes(keys.view());
  prefixes.insert(prefixes.end(), args.begin() + 2, args.end());
  write_option(keys, kSecretsOption, prefixes_value(prefixes));
  reply.ok();
}

constexpr CommandSpec kStoredOptionRows[] = {
    {.name = "shareoption",
     .arity = 3,
     .flags = kFlagOnlyInLog | kFlagChangesShared | kFlagNoSlowlog,
     .handler = Write{share_option},
     .level = kOneServer},
    {.name = "secretprefixes",
     .arity = -2,
     .flags = kFlagOnlyInLog | kFlagChangesShared | kFlagNoSlowlog,
     .handler = Write{set_secret_prefixes},
     .level = kSecretPrefixes},
};

}  // namespace

StoredOption read_option(storage::View& view, std::string_view name) {
  const std::optional<std::string_view> stored = view.element(option_row(name));
  if (!stored) return {};
  ByteReader reader(*stored);
  return {reader.varint(), std::string(reader.rest())};
}

void write_option(Keyspace& keys, std::string_view name, std::string_view value) {
  std::string stored;
  ByteWriter(stored).varint(read_option(keys.view(), name).changes + 1);
  keys.put_element(option_row(name), stored.append(value));
}

std::string prefixes_value(const std::vector<std::string>& prefixes) {
  std::string packed;
  std::set<std::string_view> seen;
  for (const std::string& prefix : prefixes) {
    if (seen.insert(prefix).second) append_packed(packed, prefix);
  }
  return packed;
}

std::vector<std::string> prefixes_of(std::string_view value) {
  std::vector<std::string> prefixes;
  for (PackedReader reader(value); !reader.done();) prefixes.emplace_back(reader.next());
  return prefixes;
}

std::vector<std::string> read_secret_prefixes(storage::View& view) {
  if (!view.applied_state().configuration->level.has_secret_prefixes()) return {};
  return prefixes_of(read_option(view, kSecretsOption).value);
}

std::vector<std::string> read_versioned_prefixes(storage::View& view) {
  return prefixes_of(read_option(view, kVersionedOption).value);
}

std::span<const CommandSpec> stored_option_commands() {
  return kStoredOptionRows;
}

}  // namespace kvorum::command
