#include "frontend/consul/registry/queries.h"

#include <algorithm>
#include <utility>

#include "base/sip_hash.h"
#include "frontend/consul/exchange.h"
#include "frontend/consul/json.h"
#include "frontend/consul/registry/definitions.h"
#include "frontend/consul/registry/filter.h"
#include "frontend/consul/registry/renderer.h"
#include "frontend/consul/status_routes.h"
#include "frontend/http/request_text.h"

namespace kvorum::consul::registry {

namespace {

// client::Health, and what is worse.
enum class Verdict : uint8_t { kPassing, kWarning, kCritical, kMaintenance };

std::string_view verdict_name(Verdict verdict) {
  if (verdict == Verdict::kMaintenance) return "maintenance";
  return client::name_of(static_cast<client::Health>(verdict));
}

// One attempt to answer a request.
class Query {
 public:
  Query(const Context& context, const Topics& topics, Exchange& exchange, Filter filter);

  void catalog_services();
  void catalog_service();
  void catalog_nodes();
  void catalog_node() { node_with_services(true); }
  void catalog_node_services() { node_with_services(false); }
  void health_service();
  void health_checks();
  void health_node();
  void health_state();
  void agent_services();
  void agent_service();
  void agent_checks();
  void agent_health_by_id();
  void agent_health_by_name();

 private:
  bool blocks(std::string_view topic) {
    return exchange_.blocks(topics_.revision_of(topic), {{std::string(topic)}});
  }
  void finish(std::string_view end, int status = 200) {
    body_.append(std::move(out_.append(end)));
    exchange_.reply_json(body_, status);
  }
  bool selects(const Node& node) const { return node_meta_.accepts(render_.meta_of(node)); }
  bool selects(const Record& record);
  // The checks of the common node say nothing about what Redis clients have written.
  const Record* node_record_of(const Record& instance) {
    return instance.is_registered ? render_.node_of(instance).record : nullptr;
  }
  // Appends an element of a list, or a member of an object, if the filter accepts it.
  void add(FunctionRef<void()> render, std::optional<std::string_view> name = std::nullopt);
  void add_check(const ShownCheck& shown);
  void add_health_entry(const Record& instance);
  // Replies with the list of what `add_all` adds. That may be called twice: see `least_bytes_`.
  void finish_list(FunctionRef<void()> add_all);
  void visit_visible_checks(const Node& node, VisitCheck visit) const;
  ByName<client::ServiceSummary> selected_summary();
  void node_with_services(bool by_id);
  Verdict add_agent_health(const Record& instance);
  void finish_agent_health(std::optional<Verdict> health, std::string_view not_found);

  const client::Registry& registry_;
  const Topics& topics_;
  Exchange& exchange_;
  const std::string_view argument_;
  const Caller caller_;
  Renderer render_;
  std::string& out_ = render_.out;
  net::ReplyBody body_{exchange_.memory()};  // what precedes `out_`
  // While this is set, elements are only measured, which is much faster than rendering them. So a
  // list that is far too long is refused without holding up the thread.
  std::optional<size_t> least_bytes_;
  const Filter filter_;
  Filter node_meta_;
  std::vector<std::string> tags_;
  std::set<std::string> names_;  // of the members so far
};

Query::Query(const Context& context, const Topics& topics, Exchange& exchange, Filter filter)
    : registry_(context.registry),
      topics_(topics),
      exchange_(exchange),
      argument_(exchange.argument()),
      caller_(registry_, context.config, exchange.rights(), exchange.endpoints()),
      render_(caller_, own_host(context.backend)),
      filter_(std::move(filter)) {
  for (std::string_view pair : exchange.request().all("node-meta")) {
    const std::string_view name = http::take_until(pair, ':');
    node_meta_.operands.push_back(Filter::member_is(name, pair));
  }
  for (const std::string_view tag : exchange.request().all("tag")) {
    if (!tag.empty()) tags_.push_back(http::lower_case(tag));
  }
}

bool Query::selects(const Record& record) {
  for (const std::string& wanted : tags_) {
    const auto matches = [&](std::string_view tag) {
      return tag.size() == wanted.size() && http::lower_case(tag) == wanted;
    };
    if (std::ranges::none_of(record.tags, matches)) return false;
  }
  return caller_.sees(record) && (node_meta_.accepts_all() || selects(render_.node_of(record)));
}

void Query::add(FunctionRef<void()> render, std::optional<std::string_view> name) {
  if (!body_.absorb(out_)) return;
  if (name && !names_.emplace(*name).second) return;
  const size_t before = out_.size();
  render_.separate();
  if (name) render_.name(*name);
  const size_t start = out_.size();
  render();
  if (!filter_.accepts(std::string_view(out_).substr(start))) out_.resize(before);
}

void Query::add_check(const ShownCheck& shown) {
  if (!least_bytes_) return add([&] { render_.check(shown); });
  *least_bytes_ += least_bytes_of(shown);
}

void Query::add_health_entry(const Record& instance) {
  if (!least_bytes_) return add([&] { render_.health_entry(instance); });
  *least_bytes_ += least_bytes_of(instance);
  const auto measure = [this](const ShownCheck& shown) { add_check(shown); };
  visit_checks(instance, measure);
  if (const Record* node = node_record_of(instance)) visit_checks(*node, measure);
}

void Query::finish_list(FunctionRef<void()> add_all) {
  if (filter_.accepts_all()) {
    least_bytes_ = 0;
    add_all();
    body_.expect(*std::exchange(least_bytes_, std::nullopt));
  }
  out_ += '[';
  if (!body_.is_refused()) add_all();
  finish("]");
}

void Query::visit_visible_checks(const Node& node, VisitCheck visit) const {
  if (!caller_.sees(node)) return;
  visit_checks(node, [&](const ShownCheck& shown) {
    if (shown.owner == nullptr || caller_.sees(*shown.owner)) visit(shown);
  });
  for (const auto& [id, instance] : node.instances) {
    if (caller_.sees(*instance)) visit_checks(*instance, visit);
  }
}

// The catalog

ByName<client::ServiceSummary> Query::selected_summary() {
  ByName<client::ServiceSummary> summary;
  const std::vector<Rights::Area> everything(1);
  for (const Rights::Area& area : caller_.sees_all() ? everything : caller_.rights.areas) {
    for (const Record* record : registry_.under(area.prefix)) {
      const auto known = summary.find(record->service);
      const auto is_known = [&](std::string_view tag) { return known->second.tags.contains(tag); };
      if (known != summary.end() && std::ranges::all_of(record->tags, is_known)) continue;
      if (!record->is_instance() || !selects(*record)) continue;
      out_.clear();
      if (!filter_.accepts_all()) render_.catalog_entry(*record);
      if (!filter_.accepts(out_)) continue;
      client::ServiceSummary& service = summary[std::string(record->service)];
      for (const std::string_view tag : record->tags) service.tags.emplace(tag, 1);
    }
  }
  return summary;
}

void Query::catalog_services() {
  const bool is_whole = caller_.sees_all() && filter_.accepts_all() && node_meta_.accepts_all();
  if (blocks(is_whole ? kInstancesTopic : kValuesTopic)) return;
  const auto selected = is_whole ? ByName<client::ServiceSummary>() : selected_summary();
  out_.assign(1, '{');
  for (const auto& [name, service] : is_whole ? registry_.summary() : selected) {
    if (!body_.absorb(out_)) break;
    render_.separate();
    render_.name(name);
    out_ += '[';
    for (const auto& [tag, count] : service.tags) {
      if (!body_.absorb(out_)) break;
      render_.separate();
      append_quoted(out_, tag);
    }
    out_ += ']';
  }
  finish("}");
}

void Query::catalog_service() {
  if (blocks(service_topic(argument_))) return;
  out_ += '[';
  for (const Record* instance : registry_.instances_of(argument_)) {
    if (selects(*instance)) add([&] { render_.catalog_entry(*instance); });
  }
  finish("]");
}

void Query::catalog_nodes() {
  if (blocks(caller_.sees_all() ? kNodesTopic : kValuesTopic)) return;
  out_ += '[';
  for (const auto& each : registry_.nodes()) {
    const Node& node = each.second;
    if (caller_.sees(node) && selects(node)) add([&] { render_.node(node); });
  }
  finish("]");
}

void Query::node_with_services(bool by_id) {
  if (blocks(node_topic(argument_))) return;
  const Node* node = registry_.node(argument_);
  if (node == nullptr || !caller_.sees(*node)) {
    return finish(by_id ? "null" : R"({"Node":null,"Services":null})");
  }
  out_ += R"({"Node":)";
  render_.node(*node);
  out_ += by_id ? R"(,"Services":{)" : R"(,"Services":[)";
  for (const auto& each : node->instances) {
    if (!caller_.sees(*each.second)) continue;
    add([&] { render_.service(*each.second); }, by_id ? std::optional(each.first) : std::nullopt);
  }
  finish(by_id ? "}}" : "]}");
}

// Health

void Query::health_service() {
  const std::optional<bool> only_passing = flag_of(exchange_.request(), "passing");
  if (!only_passing) return exchange_.refuse(400, "Invalid value for ?passing");
  if (blocks(service_topic(argument_))) return;
  const auto passes = [this](const Record& instance) {
    return registry_.health_of(instance) == client::Health::kPassing;
  };
  finish_list([&] {
    for (const Record* instance : registry_.instances_of(argument_)) {
      if (selects(*instance) && (!*only_passing || passes(*instance))) add_health_entry(*instance);
    }
  });
}

void Query::health_checks() {
  if (blocks(service_topic(argument_))) return;
  finish_list([&] {
    for (const Record* instance : registry_.instances_of(argument_)) {
      if (!selects(*instance)) continue;
      visit_checks(*instance, [this](const ShownCheck& shown) { add_check(shown); });
    }
  });
}

void Query::health_node() {
  if (blocks(node_topic(argument_))) return;
  finish_list([&] {
    if (const Node* node = registry_.node(argument_)) {
      visit_visible_checks(*node, [this](const ShownCheck& shown) { add_check(shown); });
    }
  });
}

void Query::health_state() {
  const bool is_any = argument_ == "any";
  const bool only_failing = !is_any && argument_ != "passing";
  if (blocks(only_failing ? kFailingTopic : kChecksTopic)) return;
  const auto add_in_state = [&](const ShownCheck& shown) {
    if (is_any || client::name_of(shown.state.health) == argument_) add_check(shown);
  };
  finish_list([&] {
    if (only_failing) {
      for (const Record* record : registry_.failing()) {
        if (selects(*record)) visit_checks(*record, add_in_state);
      }
    } else {
      for (const auto& [name, node] : registry_.nodes()) {
        if (selects(node)) visit_visible_checks(node, add_in_state);
      }
    }
  });
}

// The agent

void Query::agent_services() {
  out_ += '{';
  if (const Node* node = caller_.agent_node()) {
    for (const auto& each : node->instances) {
      if (caller_.sees(*each.second)) add([&] { render_.agent_service(*each.second); }, each.first);
    }
  }
  finish("}");
}

void Query::agent_service() {
  const auto found = caller_.find(caller_.agent_node(), &Node::instances, argument_);
  if (found.empty()) return exchange_.refuse(404, fmt::format("unknown service ID: {}", argument_));
  render_.agent_service(*found.front());
  const std::string hash = fmt::format("{:016x}", sip_hash({}, out_));
  const bool is_known = exchange_.request().get("hash") == hash;
  if (is_known && exchange_.waits_for({{service_topic(found.front()->service)}})) return;
  exchange_.add_header("X-Consul-ContentHash", hash);
  out_.pop_back();
  finish(fmt::format(R"(,"ContentHash":"{}"}})", hash));
}

void Query::agent_checks() {
  out_ += '{';
  if (const Node* node = caller_.agent_node()) {
    visit_visible_checks(*node, [this](const ShownCheck& shown) {
      if (shown.owner != nullptr) add([&] { render_.check(shown); }, shown.check.id);
    });
  }
  finish("}");
}

Verdict Query::add_agent_health(const Record& instance) {
  Verdict worst = Verdict::kPassing;
  out_ += R"({"Service":)";
  render_.agent_service(instance);
  out_ += R"(,"Checks":[)";
  for (const Record* record : {&instance, node_record_of(instance)}) {
    if (record == nullptr) continue;
    if (record->maintenance != nullptr) worst = Verdict::kMaintenance;
    visit_checks(*record, [&](const ShownCheck& shown) {
      worst = std::max(worst, static_cast<Verdict>(shown.state.health));
      add_check(shown);
    });
  }
  out_ += fmt::format(R"(],"AggregatedStatus":"{}"}})", verdict_name(worst));
  return worst;
}

void Query::finish_agent_health(std::optional<Verdict> health, std::string_view not_found) {
  constexpr int kStatuses[] = {200, 429, 503, 503};
  const int status = health ? kStatuses[static_cast<size_t>(*health)] : 404;
  if (health) exchange_.add_header("X-Consul-Reason", verdict_name(*health));
  const Request& request = exchange_.request();
  const bool as_text = request.has("format") ? request.get("format") == "text" : request.wants_text;
  if (!as_text) return finish("", status);
  exchange_.reply(status, "text/plain", health ? verdict_name(*health) : not_found);
}

void Query::agent_health_by_id() {
  const auto found = caller_.find(caller_.agent_node(), &Node::instances, argument_);
  if (!found.empty()) return finish_agent_health(add_agent_health(*found.front()), {});
  out_ += R"({"AggregatedStatus":"critical","Service":null,"Checks":null})";
  finish_agent_health(std::nullopt, fmt::format("ServiceId {} not found", argument_));
}

void Query::agent_health_by_name() {
  Verdict worst = Verdict::kPassing;
  bool found = false;
  out_ += '[';
  if (const Node* node = caller_.agent_node()) {
    for (const Record* instance : registry_.instances_of(argument_)) {
      if (instance->node != node->name || !caller_.sees(*instance)) continue;
      body_.absorb(out_);
      render_.separate();
      worst = std::max(worst, add_agent_health(*instance));
      found = true;
    }
  }
  out_ += ']';
  if (found) return finish_agent_health(worst, {});
  finish_agent_health(std::nullopt, fmt::format("ServiceName {} Not Found", argument_));
}

struct QueryRow {
  std::string_view path;
  void (Query::*answer)();
  std::optional<Shape> shape;  // if it takes ?filter
  std::string_view argument{};
};

constexpr QueryRow kQueryRows[] = {
    {"/v1/catalog/services", &Query::catalog_services, Shape::kCatalogEntry},
    {"/v1/catalog/service/", &Query::catalog_service, Shape::kCatalogEntry, "service name"},
    {"/v1/catalog/nodes", &Query::catalog_nodes, Shape::kNode},
    {"/v1/catalog/node/", &Query::catalog_node, Shape::kService, "node name"},
    {"/v1/catalog/node-services/", &Query::catalog_node_services, Shape::kService, "node name"},
    {"/v1/health/service/", &Query::health_service, Shape::kHealthEntry, "service name"},
    {"/v1/health/checks/", &Query::health_checks, Shape::kCheck, "service name"},
    {"/v1/health/node/", &Query::health_node, Shape::kCheck, "node name"},
    {"/v1/health/state/", &Query::health_state, Shape::kCheck, "check state"},
    {"/v1/agent/services", &Query::agent_services, Shape::kService},
    {"/v1/agent/service/", &Query::agent_service, {}, "service ID"},
    {"/v1/agent/checks", &Query::agent_checks, Shape::kCheck},
    {"/v1/agent/health/service/id/", &Query::agent_health_by_id, {}, "service ID"},
    {"/v1/agent/health/service/name/", &Query::agent_health_by_name, {}, "service name"},
};

}  // namespace

std::vector<Route> query_routes(const Context& context, const Topics& topics) {
  std::vector<Route> routes;
  for (const QueryRow& row : kQueryRows) {
    const auto serve = [&context, &topics, &row](Exchange& exchange) {
      if (!row.argument.empty() && exchange.argument().empty()) {
        return exchange.refuse(400, fmt::format("Missing {}", row.argument));
      }
      Result<Filter> filter = Filter();
      if (row.shape) filter = Filter::parse(exchange.request().get("filter"), *row.shape);
      if (!filter) return exchange.refuse(400, filter.error().message);
      Query query(context, topics, exchange, std::move(*filter));
      (query.*row.answer)();
    };
    routes.push_back({"GET", row.path, Route::Kind::kRead, serve, row.shape.has_value()});
  }
  return routes;
}

}  // namespace kvorum::consul::registry
