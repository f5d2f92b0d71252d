// /kv: reads and deletes the keys of a prefix or range. docs/guides/http.md has the formats.
#pragma once

#include "frontend/http/client.h"

namespace kvorum::http {

void serve_key_list(Client& client, const net::HttpRequest& request);

}  // namespace kvorum::http
