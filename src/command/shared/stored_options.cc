#include "command/shared/stored_options.h"

#include "base/bytes.h"
#include "base/feature_level.h"
#include "state/collection/stored.h"
#include "state/keyspace.h"

namespace kvorum::command {
namespace {

std::string option_row(std::string_view name) {
  return std::string(kAfterBodies).append("C").append(name);
}

void share_option(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  std::string stored;
  ByteWriter(stored).varint(read_option(keys.view(), args[1]).changes + 1);
  keys.put_element(option_row(args[1]), stored.append(args[2]));
  reply.ok();
}

constexpr CommandSpec kStoredOptionRows[] = {
    {.name = "shareoption",
     .arity = 3,
     .flags = kFlagOnlyInLog | kFlagChangesShared | kFlagNoSlowlog,
     .handler = Write{share_option},
     .level = kOneServer},
};

}  // namespace

StoredOption read_option(storage::View& view, std::string_view name) {
  const std::optional<std::string_view> stored = view.element(option_row(name));
  if (!stored) return {};
  ByteReader reader(*stored);
  return {reader.varint(), std::string(reader.rest())};
}

std::span<const CommandSpec> stored_option_commands() {
  return kStoredOptionRows;
}

}  // namespace kvorum::command
