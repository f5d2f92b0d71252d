// /kv/<key>: reads and writes one string. docs/guides/http.md describes the headers.
#pragma once

#include "frontend/http/client.h"

namespace kvorum::http {

void serve_key(Client& client, const net::HttpRequest& request);

}  // namespace kvorum::http
