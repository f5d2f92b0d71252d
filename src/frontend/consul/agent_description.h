// An agent as /v1/agent/self and /v1/agent/members show it. No I/O; any thread.
#pragma once

#include <string>

#include "frontend/consul/json.h"
#include "net/address.h"

namespace kvorum::consul {

struct AgentDescription {
  Json member() const;
  Json self() const;

  std::string name;
  std::string id;
  std::string datacenter;
  net::Address address;
  bool is_server = true;
  bool is_alive = true;
};

}  // namespace kvorum::consul
