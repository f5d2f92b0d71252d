// The parts of Consul's API that kvorum leaves out, and other requests without a route. Any thread.
#pragma once

#include <string>
#include <string_view>

#include "frontend/consul/replier.h"

namespace kvorum::consul {

// As in Consul, so that the names "/a" and "a" do not become two entries. True if it has replied.
bool redirects_double_slash(Replier& replier);
// The body of the refusal, or an empty text.
std::string refusal_of_parameters(const Request& request);

// Replies to a request that no route serves. `methods` are those of the routes with its path, each
// after a comma.
void answer_without_route(Replier& replier, std::string_view methods);

}  // namespace kvorum::consul
