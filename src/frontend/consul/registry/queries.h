// The routes that read the registry. They are answered from the index, on the port's thread.
#pragma once

#include <vector>

#include "frontend/consul/part.h"
#include "frontend/consul/registry/index.h"

namespace kvorum::consul::registry {

std::vector<Route> query_routes(const Context& context, const Index& index);

}  // namespace kvorum::consul::registry
