// How the health checks and the Consul port become clients of their node, as services.user.
#pragma once

#include <string>

#include "client/login_link.h"

namespace kvorum::server {

struct NodeServices;

// `name` appears in CLIENT LIST. The result may be used on any thread.
client::LocalAccess registry_access(NodeServices& node, const std::string& name);

}  // namespace kvorum::server
