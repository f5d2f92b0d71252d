// The topology in the terms of Redis' replication. `offset` is this node's applied index.
#pragma once

#include <cstdint>
#include <string>

#include "config/config.h"
#include "resp/reply_writer.h"
#include "server/topology/topology.h"

namespace kvorum::server {

// The reply to ROLE.
void write_role(const Topology& topology, uint64_t offset, resp::ReplyWriter& reply);
// Whether INFO and HELLO call this node a replica. Some libraries send no writes to a replica, so
// by default they only do where clients can discover the master: in Sentinel and cluster mode.
bool appears_as_replica(const Topology& topology, const Config& config);
// The lines of INFO replication about the role, the master and the replicas.
std::string replication_lines(const Topology& topology, const Config& config, uint64_t offset);

}  // namespace kvorum::server
