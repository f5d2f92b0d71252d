// What the configuration file says, as the raft stage and the core want it.
#pragma once

#include "config/config.h"
#include "raft/core.h"
#include "replica/raft_stage.h"
#include "server/peer_services.h"

namespace kvorum::server {

replica::RaftStageOptions stage_options(const Config& config);
// Of the keys that hold services, and the records of the ports that are open.
std::vector<std::string> registry_prefixes_of(const Config& config);
raft::CoreOptions core_options(const Config& config, raft::NodeId id);

}  // namespace kvorum::server
