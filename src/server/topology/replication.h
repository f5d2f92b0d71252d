// The topology in the terms of Redis' replication. `offset` is this node's applied index.
#pragma once

#include <cstdint>
#include <string>

#include "resp/reply_writer.h"
#include "server/topology/topology.h"

namespace kvorum::server {

// The reply to ROLE.
void write_role(const Topology& topology, uint64_t offset, resp::ReplyWriter& reply);
// The lines of INFO replication about the role, the master and the replicas.
std::string replication_lines(const Topology& topology, uint64_t offset);

}  // namespace kvorum::server
