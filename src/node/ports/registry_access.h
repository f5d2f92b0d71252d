// How DNS, the health checks and the Consul port become clients of their node.
#pragma once

#include <string>

#include "client/login_link.h"
#include "server/session/port_policy.h"

namespace kvorum::server {

struct NodeServices;

// Without a user and a password, the client is the node itself, and may do everything.
struct OwnLogin {
  std::string name;  // appears in CLIENT LIST
  std::string user;
  std::string password;  // if empty, the default user logs in with server.requirepass
};

// A policy for both kinds of OwnLogin.
struct OwnPort {
  explicit constexpr OwnPort(const PortPolicy& port) : as_user(port), as_node(port) {
    as_node.login = PortPolicy::Login::kNone;
  }

  PortPolicy as_user;
  PortPolicy as_node;
};

// `port` must outlive the result, which may be used on any thread.
client::LocalAccess local_access(NodeServices& node, const OwnPort& port,
                                 const std::string& address, OwnLogin login);
// The same with services.user.
client::LocalAccess registry_access(NodeServices& node, const std::string& name);

}  // namespace kvorum::server
