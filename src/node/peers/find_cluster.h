// The host of identity::Core for a node with an empty data folder and raft.join. Only its peer port
// is open, to say that it is empty.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/result.h"
#include "config/config.h"

namespace kvorum::server {

// Called regularly while a node waits for the other nodes in its list. False ends the wait.
using GoOnWaiting = std::function<bool()>;

// Returns the cluster to join, or nothing if this node must found one. See identity::FirstStart.
Result<std::optional<std::string>> find_cluster(const Config& config, const GoOnWaiting& go_on);

}  // namespace kvorum::server
