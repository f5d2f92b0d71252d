// The part of the port that serves `kvorum agent` (protocol.h), and removes departed nodes while
// this member leads.
#pragma once

#include <memory>

#include "frontend/consul/part.h"

namespace kvorum::consul::agents {

std::unique_ptr<Part> make_part(Context& context);

}  // namespace kvorum::consul::agents
