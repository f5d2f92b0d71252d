#include "server/commands/ask_diagnostics.h"

#include <utility>

#include "server/client/client_context.h"
#include "server/node_services.h"

namespace kvorum::server {

void answer_from_diagnostics(ClientContext& client,
                             std::function<void(Diagnostics&, resp::ReplyWriter&)> write) {
  NodeServices& node = client.node();
  if (client.loop().number() == 0) return write(node.diagnostics, client.reply());
  client.loop().all().post_to<LoopServices>(
      0, [responder = client.reply_later(), write = std::move(write)](LoopServices& loop) {
        responder.reply([&](resp::ReplyWriter& reply) { write(loop.node().diagnostics, reply); });
      });
}

}  // namespace kvorum::server
