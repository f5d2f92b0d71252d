// /watch/<pattern> (docs/guides/http.md), /api/events (README.md): watch streams and long polls.
#pragma once

#include "frontend/http/client.h"

namespace kvorum::http {

void serve_watch(Client& client, const net::HttpRequest& request);
// The same for the keys that the query selects.
void serve_selected_watch(Client& client, const net::HttpRequest& request);
void serve_events(Client& client, const net::HttpRequest& request);

}  // namespace kvorum::http
