// What the configuration file says, as the raft stage and the core want it.
#pragma once

#include "config/config.h"
#include "raft/core.h"
#include "replica/raft_stage.h"
#include "server/peer_services.h"

namespace kvorum::server {

replica::RaftStageOptions stage_options(const Config& config);
// Of services, Consul's keys and DNS records. Another member may have the ports that serve them.
std::vector<std::string> registry_prefixes_of(const Config& config);
raft::CoreOptions core_options(const Config& config, raft::NodeId id);

}  // namespace kvorum::server
