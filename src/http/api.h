// The routes under /api, which the dashboard uses. README.md has their formats.
#pragma once

#include "http/client.h"

namespace kvorum::http {

void serve_commands(Client& client, const net::HttpRequest& request);
void serve_events(Client& client, const net::HttpRequest& request);

}  // namespace kvorum::http
