// CLIENT UNBLOCK.

#include <optional>

#include "command/parse.h"
#include "server/client/client_context.h"
#include "server/client/client_loop.h"
#include "server/client/loop_group.h"
#include "server/client/text.h"
#include "server/commands/command_rows.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;

void client_unblock(ClientContext& client, Args args) {
  Unblock how = Unblock::kTimeout;
  if (args.size() > 4) {
    return client.reply().error(fmt::format(
        "ERR unknown subcommand or wrong number of arguments for '{}'. Try CLIENT HELP.", args[1]));
  }
  if (args.size() == 4 && same_word(args[3], "error")) {
    how = Unblock::kError;
  } else if (args.size() == 4 && !same_word(args[3], "timeout")) {
    return client.reply().error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  const std::optional<int64_t> number = command::parse_integer(args[2], client.reply());
  if (!number) return;
  const auto id = static_cast<uint64_t>(*number);
  ClientLoop& there = client.node().loops.loop_of(id);
  if (&there == &client.loop()) {
    return client.reply().integer(there.unblock(id, how) ? 1 : 0);
  }
  there.post_task([deferred = client.defer(), id, how](ClientLoop& loop) {
    const bool unblocked = loop.unblock(id, how);
    deferred.reply([&](resp::ReplyWriter& reply) { reply.integer(unblocked ? 1 : 0); });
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
