// The routes that describe the cluster.
#pragma once

#include <vector>

#include "frontend/consul/part.h"

namespace kvorum::consul {

std::vector<Route> status_routes(Context& context);

}  // namespace kvorum::consul
