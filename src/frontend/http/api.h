// /api/commands, which the dashboard uses. README.md has its format.
#pragma once

#include "frontend/http/client.h"

namespace kvorum::http {

void serve_commands(Client& client, const net::HttpRequest& request);

}  // namespace kvorum::http
