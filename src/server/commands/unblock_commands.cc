// CLIENT UNBLOCK.

#include <optional>

#include "command/parse.h"
#include "server/client/client_context.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/cluster/scatter_gather.h"
#include "server/client/text.h"
#include "server/commands/command_rows.h"
#include "server/commands/shared_steps.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;

void client_unblock(ClientContext& client, Args args) {
  Cancel how = Cancel::kTimeout;
  if (args.size() > 4) return refuse_subcommand(client, "CLIENT", args);
  if (args.size() == 4 && same_word(args[3], "error")) {
    how = Cancel::kError;
  } else if (args.size() == 4 && !same_word(args[3], "timeout")) {
    return client.reply().error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  const std::optional<int64_t> number = command::parse_integer(args[2], client.reply());
  if (!number) return;
  if (unblock(client.loop().part<ClusterShare>().parts(), static_cast<uint64_t>(*number), how))
    return client.reply().integer(1);
  const QueryWords question{query::kUnblock, std::to_string(*number),
                            how == Cancel::kError ? "1" : "0"};
  client.loop().part<ClusterShare>().scatter_gather().ask_all(
      client.session(), question, [responder = client.reply_later()](const QueryWords& unblocked) {
        responder.integer(unblocked.empty() ? 0 : 1);
      });
}

constexpr CommandSpec kUnblockRows[] = {
    local_row(kConnectionAdmin, "client|unblock", -3, "5.0.0", "O(1)",
              "End the waiting of another connection", "client-id [TIMEOUT | ERROR]",
              client_unblock),
};

}  // namespace

std::span<const CommandSpec> unblock_commands() {
  return kUnblockRows;
}

}  // namespace kvorum::server
