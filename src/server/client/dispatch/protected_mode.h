// Protected mode: which clients a node refuses while its default user needs no password.
#pragma once

#include <string_view>

#include "config/config.h"

namespace kvorum::server {

struct Session;

// The error, or nothing if the client is admitted.
std::string_view refusal_of_stranger(const Session& session, const Config& config,
                                     bool default_is_open);

}  // namespace kvorum::server
