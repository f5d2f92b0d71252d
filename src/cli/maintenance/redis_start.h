// What a node does before it serves, if it has the options of a Redis: it loads Redis' files once.
// Main thread only.
#pragma once

#include "node/node.h"

namespace kvorum::maintenance {

// Before Node::run(). Gives the node a preparation if it needs one.
Status prepare_like_redis(server::Node& node);

}  // namespace kvorum::maintenance
