// The routes that describe the cluster. All members appear as one agent.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "frontend/consul/part.h"

namespace kvorum::consul {

std::vector<Route> status_routes(Context& context);

// A UUID that follows from the name, so all members report the same.
std::string node_id_of(std::string_view node_name);
// The host under which clients know this member.
std::string own_host(const Backend& backend);

}  // namespace kvorum::consul
