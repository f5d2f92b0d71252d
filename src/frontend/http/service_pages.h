// The routes behind the dashboard's page of services. README.md has their formats.
#pragma once

#include "frontend/http/client.h"

namespace kvorum::http {

void serve_services(Client& client, const net::HttpRequest& request);
void serve_instances(Client& client, const net::HttpRequest& request);

}  // namespace kvorum::http
