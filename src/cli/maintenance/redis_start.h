// What a node does before it serves, if it has the options of a Redis: it loads Redis' files once,
// and applies changes of the configured users. Main thread only.
#pragma once

#include "node/node.h"

namespace kvorum::maintenance {

// Before Node::run(). Gives the node a preparation if it needs one. `has_yaml`: it has --config.
Status prepare_like_redis(server::Node& node, bool has_yaml);

}  // namespace kvorum::maintenance
