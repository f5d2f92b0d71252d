// The routes that change the registry, as functions from a request to a plan. No I/O.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "frontend/consul/registry/caller.h"
#include "frontend/consul/registry/edit.h"

namespace kvorum::consul::registry {

struct Refusal {
  int status = 400;
  std::string message;
  bool is_own_limit = false;  // Consul would accept the request
};

// All have the method PUT.
std::vector<std::string_view> update_paths();
// `path` is one of update_paths(), and the request's path continues with its argument.
tl::expected<Plan, Refusal> plan_update(std::string_view path, const Caller& caller,
                                        const Request& request, const AgentRules& rules = {});

}  // namespace kvorum::consul::registry
