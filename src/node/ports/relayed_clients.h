// How the sockets of front ends and health checks reach the client loops. Any thread.
#pragma once

#include <cstdint>

#include "net/address.h"
#include "net/fd.h"

namespace kvorum::server {

struct NodeServices;
struct PortPolicy;

// Serves `socket` as if `client` had connected directly, or closes it. The node's own few clients
// give no limit.
void admit_relayed(NodeServices& node, net::Fd socket, const net::Endpoints& client,
                   const PortPolicy& port, uint64_t clients_max = UINT64_MAX);

}  // namespace kvorum::server
