// The routes that read the registry. They are answered from the registry, on the port's thread.
#pragma once

#include <vector>

#include "frontend/consul/part.h"
#include "frontend/consul/registry/topics.h"

namespace kvorum::consul::registry {

std::vector<Route> query_routes(const Context& context, const Topics& topics);

}  // namespace kvorum::consul::registry
