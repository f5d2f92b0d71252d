// The routes below /v1/agent that read the services and checks of the caller's node.

#include <algorithm>

#include "base/sip_hash.h"
#include "frontend/consul/registry/query.h"

namespace kvorum::consul::registry {

namespace {

// client::Health, and what is worse.
enum class Verdict : uint8_t { kPassing, kWarning, kCritical, kMaintenance };

std::string_view verdict_name(Verdict verdict) {
  if (verdict == Verdict::kMaintenance) return "maintenance";
  return client::name_of(static_cast<client::Health>(verdict));
}

class AgentQuery : public Query {
 public:
  using Query::Query;

  void services();
  void service();
  void checks();
  void health_by_id();
  void health_by_name();

 private:
  const Record* own_instance() const;
  Verdict add_health(const Record& instance);
  void finish_health(std::optional<Verdict> health, std::string_view not_found);
};

const Record* AgentQuery::own_instance() const {
  const Node* node = caller_.own_node_with(&Node::instances, argument_);
  const std::vector<const Record*> found = caller_.find(node, &Node::instances, argument_);
  return found.empty() ? nullptr : found.front();
}

void AgentQuery::services() {
  out_ += '{';
  for (const Node* node : caller_.own_nodes()) {
    for (const auto& [id, listed] : node->instances) {
      const Record& instance = meant(*node, &Node::instances, id, *listed);
      if (caller_.sees(instance)) add([&] { render_.agent_service(instance); }, instance.id);
    }
  }
  finish("}");
}

void AgentQuery::service() {
  const Record* found = own_instance();
  if (found == nullptr) {
    return replier_.refuse(404, fmt::format("unknown service ID: {}", argument_));
  }
  render_.agent_service(*found);
  const std::string hash = fmt::format("{:016x}", sip_hash({}, out_));
  const bool is_known = replier_.request().get("hash") == hash;
  if (is_known && replier_.waits_for({{service_topic(found->service)}})) return;
  replier_.add_header("X-Consul-ContentHash", hash);
  out_.pop_back();
  finish(fmt::format(R"(,"ContentHash":"{}"}})", hash));
}

void AgentQuery::checks() {
  out_ += '{';
  for (const Node* node : caller_.own_nodes()) {
    visit_visible_checks(*node, [&](const ShownCheck& shown) {
      const std::string_view id = shown.check.id;
      if (shown.is_heartbeat()) return;
      if (&meant(*node, &Node::check_owners, id, *shown.owner) != shown.owner) return;
      add([&] { render_.check(shown); }, id);
    });
  }
  finish("}");
}

Verdict AgentQuery::add_health(const Record& instance) {
  Verdict worst = Verdict::kPassing;
  out_ += R"({"Service":)";
  render_.agent_service(instance);
  out_ += R"(,"Checks":[)";
  for (const Record* record : {&instance, node_record_of(instance)}) {
    if (record == nullptr) continue;
    if (record->maintenance != nullptr) worst = Verdict::kMaintenance;
    visit_checks(*record, [&](const ShownCheck& shown) {
      if (shown.is_heartbeat()) return;
      worst = std::max(worst, static_cast<Verdict>(shown.state.health));
      add([&] { render_.check(shown); });
    });
  }
  out_ += fmt::format(R"(],"AggregatedStatus":"{}"}})", verdict_name(worst));
  return worst;
}

void AgentQuery::finish_health(std::optional<Verdict> health, std::string_view not_found) {
  constexpr int kStatuses[] = {200, 429, 503, 503};
  const int status = health ? kStatuses[static_cast<size_t>(*health)] : 404;
  if (health) replier_.add_header("X-Consul-Reason", verdict_name(*health));
  const Request& request = replier_.request();
  const bool as_text = request.has("format") ? request.get("format") == "text" : request.wants_text;
  if (!as_text) return finish("", status);
  replier_.reply(status, "text/plain", health ? verdict_name(*health) : not_found);
}

void AgentQuery::health_by_id() {
  if (const Record* found = own_instance()) return finish_health(add_health(*found), {});
  out_ += R"({"AggregatedStatus":"critical","Service":null,"Checks":null})";
  finish_health(std::nullopt, fmt::format("ServiceId {} not found", argument_));
}

void AgentQuery::health_by_name() {
  Verdict worst = Verdict::kPassing;
  bool found = false;
  out_ += '[';
  for (const Node* node : caller_.own_nodes()) {
    for (const Record* instance : registry_.instances_of(argument_)) {
      if (instance->node != node->name || !caller_.sees(*instance)) continue;
      body_.absorb(out_);
      render_.separate();
      worst = std::max(worst, add_health(*instance));
      found = true;
    }
  }
  out_ += ']';
  if (found) return finish_health(worst, {});
  finish_health(std::nullopt, fmt::format("ServiceName {} Not Found", argument_));
}

template <void (AgentQuery::*kAnswer)()>
void ask_agent(const Question& question) {
  AgentQuery query(question);
  (query.*kAnswer)();
}

constexpr QueryRow kAgentQueryRows[] = {
    {"/v1/agent/services", ask_agent<&AgentQuery::services>, Shape::kService},
    {"/v1/agent/service/", ask_agent<&AgentQuery::service>, {}, "service ID"},
    {"/v1/agent/checks", ask_agent<&AgentQuery::checks>, Shape::kCheck},
    {"/v1/agent/health/service/id/", ask_agent<&AgentQuery::health_by_id>, {}, "service ID"},
    {"/v1/agent/health/service/name/", ask_agent<&AgentQuery::health_by_name>, {}, "service name"},
};

}  // namespace

std::span<const QueryRow> agent_query_rows() {
  return kAgentQueryRows;
}

}  // namespace kvorum::consul::registry
