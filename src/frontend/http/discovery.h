// The routes under /sd: the targets for Prometheus, and the keys that DNS skips.
#pragma once

#include "frontend/http/client.h"

namespace kvorum::http {

void serve_prometheus_targets(Client& client, const net::HttpRequest& request);
void serve_skipped_keys(Client& client, const net::HttpRequest& request);

}  // namespace kvorum::http
