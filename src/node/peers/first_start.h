// The start of a node with an empty data folder and raft.join: it finds out which cluster it
// belongs to before it writes anything. Meanwhile only its peer port is open, to say that it is
// empty. replica/members/founding.h has the rules.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/result.h"
#include "config/config.h"

namespace kvorum::server {

// Called regularly while a node waits for the other nodes in its list. False ends the wait.
using GoOnWaiting = std::function<bool()>;

// Returns the cluster to join, or nothing if this node must found one. Waits for any length of time
// for a list of nodes, but only for some seconds for a single one that does not answer.
Result<std::optional<std::string>> find_cluster(const Config& config, const GoOnWaiting& go_on);

}  // namespace kvorum::server
