// What the client port demands of a connection. The HTTP and Consul ports give access to the same
// data, so they demand no less. Any thread.
#pragma once

#include <string_view>

#include "config/config.h"

namespace kvorum::net {
class Connection;
}

namespace kvorum::server {

// Why the client port would not serve such a connection; empty if it would.
std::string_view unmet_demand(const Config& config, const net::Connection& connection);

}  // namespace kvorum::server
