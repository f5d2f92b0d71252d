// The routes that describe the cluster.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "frontend/consul/part.h"

namespace kvorum::consul {

std::vector<Route> status_routes(Context& context);

// The node of the caller's agent. With Consul, each machine has an agent and a node of its own.
std::string agent_name_of(const Config::Consul& options, const net::Endpoints& caller);
// A UUID that follows from the name, so all members report the same.
std::string node_id_of(std::string_view node_name);
// The host under which clients know this member.
std::string own_host(const Backend& backend);

}  // namespace kvorum::consul
