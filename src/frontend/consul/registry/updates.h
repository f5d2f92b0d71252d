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
};

// See Definitions::name_script.
using NameScript = std::function<std::string(std::vector<std::string> argv)>;

// All have the method PUT.
std::vector<std::string_view> update_paths();
// `path` is one of update_paths(), and the request's path continues with its argument.
tl::expected<Plan, Refusal> plan_update(std::string_view path, const Caller& caller,
                                        const Request& request, const NameScript& name_script = {});

}  // namespace kvorum::consul::registry
