// What the configuration says about peer addresses: this node's own, and those in raft.join.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "config/config.h"
#include "raft/types.h"

namespace kvorum::server {

// The port to listen on for other nodes; 0 if there is none.
uint16_t peer_port_of(const Config& config);

// The addresses in raft.join. One without a port gets this node's peer port.
std::vector<std::string> listed_addresses(const Config& config);

// The addresses that the cluster's configuration has for a node. They follow from raft.advertise,
// raft.advertise_client, raft.join and the sockets. `peer_port` is the port that was bound; 0
// leaves the peer address empty. May block to resolve names.
raft::Member advertised_member(const Config& config, raft::NodeId id, uint16_t peer_port);
// Its host for clients, unless an option for clients names one. May ask DNS.
std::string usual_client_host(const Config& config, uint16_t peer_port);
// raft.advertise_client, or else what Redis' options announce. Empty without a TCP port.
std::string client_address_of(const Config& config, const std::string& usual_host);

}  // namespace kvorum::server
