// ApiPort: Consul's HTTP API on this machine. The agent's own routes are LocalRequests. All others
// go to a member with the caller's token, and a long reply passes through in pieces.
// Used by the agent's loop; destroy it after the loop's last run.
#pragma once

#include "cli/agent/parts.h"
#include "net/http_server.h"

namespace kvorum::cli::agent {

class ApiPort {
 public:
  explicit ApiPort(Parts& parts);

  Status listen(const net::Address& address) { return server_.listen(address); }

 private:
  net::HttpServer server_;
};

}  // namespace kvorum::cli::agent
