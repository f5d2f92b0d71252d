// The part of the port for services, nodes and checks. Used by the port's thread.
#pragma once

#include <memory>

#include "frontend/consul/part.h"

namespace kvorum::consul::registry {

// Also sets Context::node_health.
std::unique_ptr<Part> make_part(Context& context);

}  // namespace kvorum::consul::registry
