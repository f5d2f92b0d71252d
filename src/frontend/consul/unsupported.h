// The parts of Consul's API that kvorum leaves out. Both functions return the body of the refusal,
// or an empty text. Any thread.
#pragma once

#include <string>
#include <string_view>

#include "frontend/consul/request.h"

namespace kvorum::consul {

// For a path that has no route.
std::string refusal_of_path(std::string_view path);
std::string refusal_of_parameters(const Request& request);

}  // namespace kvorum::consul
