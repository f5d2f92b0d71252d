// The routes that read the registry. No I/O but the reply.
#pragma once

#include <string_view>
#include <vector>

#include "frontend/consul/registry/caller.h"
#include "frontend/consul/registry/topics.h"
#include "frontend/consul/replier.h"

namespace kvorum::consul::registry {

// All have the method GET.
std::vector<std::string_view> query_paths();
// In both, `path` is one of query_paths().
bool takes_filter(std::string_view path);
void answer_query(std::string_view path, Replier& replier, const Caller& caller,
                  const Topics& topics);

}  // namespace kvorum::consul::registry
