// MONITOR.

#include "server/client/client_context.h"
#include "server/client/introspection/monitors.h"
#include "server/commands/command_rows.h"

namespace kvorum::server {

namespace {

// As in Redis, a second MONITOR gets no reply.
void monitor(ClientContext& client, command::Args) {
  if (client.session().running) {
    return client.reply().error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  }
  if (client.session().monitor) return;
  client.loop().part<Monitors>().set(client.session(), true);
  client.reply().ok();
}

constexpr command::CommandSpec kMonitorRows[] = {
    local_row(kServerAdmin.with(kLoadingStale | command::kFlagNeedsConnection), "monitor", 1,
              "1.0.0", "O(1)", "Show every command that the node receives, as it comes", "",
              monitor),
};

}  // namespace

std::span<const command::CommandSpec> monitor_commands() {
  return kMonitorRows;
}

}  // namespace kvorum::server
