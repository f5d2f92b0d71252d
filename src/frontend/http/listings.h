// /kv: the keys under a prefix as JSON. docs/guides/http.md has the formats.
#pragma once

#include "frontend/http/client.h"

namespace kvorum::http {

void serve_key_list(Client& client, const net::HttpRequest& request);

}  // namespace kvorum::http
