#include "frontend/consul/unsupported.h"

#include <utility>

namespace kvorum::consul {

namespace {

constexpr std::string_view kNoMesh = "service mesh";
constexpr std::string_view kNoGossip = "gossip; manage members with the RAFT command";
constexpr std::string_view kNoAcls = "ACL management; create users with ACL SETUSER";
constexpr std::string_view kNoTenants = "namespaces, partitions and peering";

constexpr std::pair<std::string_view, std::string_view> kUnsupportedPaths[] = {
    {"/v1/acl", kNoAcls},
    {"/v1/agent/connect", kNoMesh},
    {"/v1/agent/force-leave", kNoGossip},
    {"/v1/agent/join", kNoGossip},
    {"/v1/agent/leave", kNoGossip},
    {"/v1/agent/metrics", "telemetry; read /metrics on http.port"},
    {"/v1/agent/monitor", "streaming of logs; read the log of the agent or member"},
    {"/v1/agent/reload", "reload on a member; only kvorum agent reads Consul's files"},
    {"/v1/agent/token", kNoAcls},
    {"/v1/catalog/connect", kNoMesh},
    {"/v1/catalog/gateway-services", kNoMesh},
    {"/v1/config", kNoMesh},
    {"/v1/connect", kNoMesh},
    {"/v1/coordinate", "gossip and its network coordinates"},
    {"/v1/discovery-chain", kNoMesh},
    {"/v1/event", "gossip and its events; watch a key instead"},
    {"/v1/health/connect", kNoMesh},
    {"/v1/health/ingress", kNoMesh},
    {"/v1/namespace", kNoTenants},
    {"/v1/operator", "operator API; use the RAFT command"},
    {"/v1/partition", kNoTenants},
    {"/v1/peering", kNoTenants},
    {"/v1/query", "prepared queries; use /v1/health/service"},
    {"/v1/snapshot", "snapshots; use kvorum backup"},
    {"/ui", "web pages; the dashboard is on http.port"},
};

}  // namespace

bool redirects_double_slash(Replier& replier) {
  const Request& request = replier.request();
  if (request.path.find("//") == std::string::npos) return false;
  replier.add_header("Location", request.url_with_single_slashes());
  replier.reply_empty(301);
  return true;
}

std::string refusal_of_parameters(const Request& request) {
  for (const std::string_view name : {"ns", "partition", "peer", "sameness-group"}) {
    const std::string_view value = request.get(name);
    if (value.empty() || value == "default") continue;
    return fmt::format("kvorum does not support Consul's {}; remove ?{}", kNoTenants, name);
  }
  return {};
}

void answer_without_route(Replier& replier, std::string_view methods) {
  const Request& request = replier.request();
  if (redirects_double_slash(replier)) return;
  // Load balancers and scripts test this for the words of an agent without a web interface.
  if (request.path == "/") return replier.reply(200, "text/plain; charset=utf-8", "Consul Agent");
  for (const auto& [prefix, feature] : kUnsupportedPaths) {
    if (!request.path.starts_with(prefix)) continue;
    return replier.refuse(501, fmt::format("kvorum does not support Consul's {}", feature));
  }
  if (methods.empty()) {
    return replier.refuse(404, "Invalid URL path: kvorum has no such route of Consul's API");
  }
  replier.add_header("Allow", fmt::format("OPTIONS{}", methods));
  if (request.method == "OPTIONS") return replier.reply_empty();
  replier.refuse(405, fmt::format("method {} not allowed", request.method));
}

}  // namespace kvorum::consul
