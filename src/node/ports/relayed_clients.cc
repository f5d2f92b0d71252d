#include "node/ports/relayed_clients.h"

#include <utility>

#include "node/ports/admission.h"
#include "server/client/loop_group.h"

namespace kvorum::server {

void admit_relayed(NodeServices& node, net::Fd socket, const net::Endpoints& client,
                   const PortPolicy& port, uint64_t clients_max) {
  // The client loops do not run while the data are being replaced.
  if (node.state.rebuild_from.load() != 0) return;
  LoopGroup& loops = node.loops;
  if (loops.clients().load() >= clients_max) {
    loops.turned_away().fetch_add(1);
    return turn_away(std::move(socket));
  }
  loops.clients().fetch_add(1);
  loops.accept_relayed(std::move(socket), client, port);
}

}  // namespace kvorum::server
