#include "server/commands/ask_diagnostics.h"

#include <utility>

#include "server/client/client_loop.h"
#include "server/client/loop_group.h"

namespace kvorum::server {

void answer_from_diagnostics(ClientContext& client,
                             std::function<void(Diagnostics&, resp::ReplyWriter&)> write) {
  NodeServices& node = client.node();
  if (client.loop().number() == 0) return write(node.diagnostics, client.reply());
  node.loops.loop(0).post_task(
      [responder = client.reply_later(), write = std::move(write)](ClientLoop& loop) {
        responder.reply([&](resp::ReplyWriter& reply) { write(loop.node().diagnostics, reply); });
      });
}

}  // namespace kvorum::server
