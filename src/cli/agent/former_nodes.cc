#include "cli/agent/former_nodes.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "cli/agent/catalog_paths.h"
#include "frontend/consul/agents/claims.h"

namespace kvorum::cli::agent {

namespace {

// By then, a node that only this agent has renewed has failed, also with the grace after an outage.
constexpr auto kFormerNodePatience = 3 * consul::agents::kHeartbeatTtl;

}  // namespace

FormerNodes::FormerNodes(net::EventLoop& loop, Cluster& cluster, Registrations& registrations,
                         const Publisher& publisher)
    : loop_(loop),
      cluster_(cluster),
      registrations_(registrations),
      publisher_(publisher),
      timer_(loop, [this] { look(); }) {}

void FormerNodes::remove_all(std::vector<std::string> names) {
  names_ = std::move(names);
  told_at_ = loop_.now();
  timer_.once({});
}

void FormerNodes::look() {
  if (names_.empty()) return;
  const SavedState& state = registrations_.state();
  const std::string name = names_.back();
  if (name == state.node_name) return forget(name);
  call(name, {.method = "GET", .target = catalog_path_of(name)},
       [this, name, &state](const consul::Json& catalog) {
         std::string ignored;
         const consul::Json* node = consul::Fields(catalog, ignored).find("Node");
         if (node == nullptr || node->value("ID", "") != state.node_id) return forget(name);
         node->value("Address", "") == state.address ? remove(name) : look_at_health(name);
       });
}

void FormerNodes::look_at_health(const std::string& name) {
  call(name, {.method = "GET", .target = health_path_of(name)},
       [this, name](const consul::Json& checks) {
         const auto has_failed = [](const consul::Json& check) {
           return check.value("CheckID", "") == client::kAgentCheck &&
                  check.value("Status", "") == "critical";
         };
         if (std::any_of(checks.begin(), checks.end(), has_failed)) return remove(name);
         if (loop_.now() - told_at_ > kFormerNodePatience) return forget(name);
         timer_.once(consul::agents::kHeartbeatPeriod);
       });
}

void FormerNodes::remove(const std::string& name) {
  call(name,
       {.target = "/v1/catalog/deregister",
        .body =
            [name] {
              return consul::text_of(consul::Json{{"Node", name}});
            }},
       [this, name](const consul::Json&) {
         log_info("removed the node {}, which was this machine's former name", name);
         forget(name);
       });
}

void FormerNodes::forget(const std::string& name) {
  std::erase(names_, name);
  timer_.once({});
}

void FormerNodes::call(const std::string& name, CallOptions options,
                       std::function<void(const consul::Json&)> then) {
  options.token = publisher_.token();
  call_ =
      cluster_.call(std::move(options), [this, name, next = std::move(then)](const Reply& reply) {
        if (reply.head.status == 200) {
          return next(consul::parse_json(reply.body).value_or(consul::Json()));
        }
        if (!reply.is_verdict()) return timer_.once(consul::agents::kHeartbeatPeriod);
        log_warning("cannot remove this machine's former node {}: {}", name, reply.body);
        forget(name);
      });
}

}  // namespace kvorum::cli::agent
