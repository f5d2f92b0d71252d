// How DNS, the health checks and the Consul port become clients of their node.
#pragma once

#include <string>

#include "client/login_link.h"

namespace kvorum::server {

struct NodeServices;
struct PortPolicy;

struct OwnLogin {
  std::string name;  // appears in CLIENT LIST
  std::string user;
  std::string password;  // if empty, the default user logs in with server.requirepass
};

// `port` must outlive the result, which may be used on any thread.
client::LocalAccess local_access(NodeServices& node, const PortPolicy& port,
                                 const std::string& address, const OwnLogin& login);
// The same as services.user.
client::LocalAccess registry_access(NodeServices& node, const std::string& name);

}  // namespace kvorum::server
