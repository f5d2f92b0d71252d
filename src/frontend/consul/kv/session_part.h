// The part with /v1/session. It mirrors the sessions, and notices those that have become invalid.
// It must commit after the part that provides Context::node_health.
#pragma once

#include <memory>

#include "frontend/consul/part.h"

namespace kvorum::consul {

std::unique_ptr<Part> make_session_part(Context& context);

}  // namespace kvorum::consul
