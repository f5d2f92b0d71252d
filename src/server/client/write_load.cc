#include "server/client/write_load.h"

#include <variant>

#include "command/handled_value.h"
#include "state/keyspace.h"

namespace kvorum::server {

WriteLoad write_load(const command::Write& write, command::Args args, command::Keyspace& keys) {
  return {.handled = command::handled_bytes(write, keys, args),
          .returned = write.returns != nullptr ? write.returns(keys, args) : 0};
}

WriteLoad write_load(const command::CommandSpec& spec, command::Args args, LocalReader& reader,
                     Monotonic now) {
  const auto& write = std::get<command::Write>(spec.handler);
  WriteLoad load;
  if (write.returns == nullptr && (write.handles == nullptr || !write.handles(args))) return load;
  // An estimate from a view that was lost will do.
  static_cast<void>(reader.look([&](const command::DataView& view) {
    command::Keyspace keys(view, reader.now(now), 0);
    load = write_load(write, args, keys);
  }));
  return load;
}

}  // namespace kvorum::server
