#include "frontend/http/routes.h"

#include "frontend/http/api.h"
#include "frontend/http/assets.h"
#include "frontend/http/client.h"
#include "frontend/http/discovery.h"
#include "frontend/http/key_route.h"
#include "frontend/http/listings.h"
#include "frontend/http/service_pages.h"
#include "frontend/http/watch_routes.h"

namespace kvorum::http {

namespace {

template <bool Health::*Fact>
void serve_probe(Client& client, const net::HttpRequest&) {
  const bool holds = client.backend().health().*Fact;
  client.reply(holds ? 200 : 503, "text/plain", holds ? "yes\n" : "no\n");
}

// A parameter instead of a route, because older versions ignore it: one probe fits all versions.
void serve_ready(Client& client, const net::HttpRequest& request) {
  if (request.query != "eventual") return serve_probe<&Health::ready>(client, request);
  serve_probe<&Health::ready_for_eventual_reads>(client, request);
}

void serve_metrics(Client& client, const net::HttpRequest&) {
  client.backend().scrape([weak = client.weak_from_this()](const std::string& text) {
    if (const auto waiting = weak.lock()) {
      waiting->reply(200, "text/plain; version=0.0.4; charset=utf-8", text);
    }
  });
}

void serve_page(Client& client, const net::HttpRequest&) {
  client.reply(200, "text/html; charset=utf-8", dashboard_html());
}

void serve_style(Client& client, const net::HttpRequest&) {
  client.reply(200, "text/css; charset=utf-8", dashboard_css());
}

void serve_script(Client& client, const net::HttpRequest&) {
  client.reply(200, "text/javascript; charset=utf-8", dashboard_js());
}

constexpr Route kRoutes[] = {
    {"/health", "GET, HEAD, OPTIONS", Access::kAnyHost, serve_probe<&Health::alive>},
    {"/ready", "GET, HEAD, OPTIONS", Access::kAnyHost, serve_ready},
    {"/leader", "GET, HEAD, OPTIONS", Access::kAnyHost, serve_probe<&Health::leader>},
    {"/replica", "GET, HEAD, OPTIONS", Access::kAnyHost, serve_probe<&Health::replica>},
    {"/metrics", "GET, HEAD", Access::kAnyHost, serve_metrics},
    {"/", "GET, HEAD", Access::kOwnHost, serve_page},
    {"/dashboard.css", "GET, HEAD", Access::kOwnHost, serve_style},
    {"/dashboard.js", "GET, HEAD", Access::kOwnHost, serve_script},
    {"/api/commands", "POST", Access::kLogin, serve_commands},
    {"/api/events", "GET", Access::kLogin, serve_events, true},
    {"/api/services", "GET, HEAD", Access::kLogin, serve_services},
    {"/api/instances", "GET, HEAD", Access::kLogin, serve_instances},
    {"/kv", "GET, HEAD, DELETE", Access::kLogin, serve_key_list},
    {"/kv/*", "GET, HEAD, PUT, DELETE", Access::kLogin, serve_key, false, true},
    {"/watch", "GET", Access::kLogin, serve_selected_watch, true},
    {"/watch/*", "GET", Access::kLogin, serve_watch, true},
    {"/sd/prometheus", "GET, HEAD", Access::kLogin, serve_prometheus_targets},
    {"/sd/skipped", "GET, HEAD", Access::kLogin, serve_skipped_keys},
};

}  // namespace

const Route* find_route(std::string_view path) {
  for (const Route& route : kRoutes) {
    const size_t star = route.path.find('*');
    if (route.path.substr(0, star) == path.substr(0, star)) return &route;
  }
  return nullptr;
}

}  // namespace kvorum::http
