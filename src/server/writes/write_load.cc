#include "server/writes/write_load.h"

#include <variant>

#include "command/handled_value.h"
#include "state/keyspace.h"

namespace kvorum::server {

namespace {

bool has_load(const command::CommandSpec& spec, command::Args args) {
  const auto& write = std::get<command::Write>(spec.handler);
  if (write.returns != nullptr) return true;
  if (write.handles == nullptr || command::edits_string(spec)) return false;
  return write.handles(args).has_value();
}

}  // namespace

WriteLoad write_load(const command::CommandSpec& spec, command::Args args,
                     command::Keyspace& keys) {
  if (!has_load(spec, args)) return {};
  const auto& write = std::get<command::Write>(spec.handler);
  const uint64_t handled = command::handled_bytes(write, keys, args);
  if (write.returns != nullptr) return {.handled = handled, .returned = write.returns(keys, args)};
  // This size is no estimate, so it may take all of server.max_pending_bytes instead of half.
  const bool exact = write.handles(args).value_or(command::HandledValue{}).returned;
  return {.handled = handled, .returned = exact ? handled / 2 : 0};
}

WriteLoad write_load(const command::CommandSpec& spec, command::Args args, LocalReader& reader,
                     Monotonic now) {
  WriteLoad load;
  if (!has_load(spec, args)) return load;
  // An estimate from a view that was lost will do.
  static_cast<void>(reader.look([&](const command::DataView& view) {
    command::Keyspace keys(view, reader.now(now), 0);
    load = write_load(spec, args, keys);
  }));
  return load;
}

}  // namespace kvorum::server
