#include "frontend/consul/registry/queries.h"

#include <algorithm>
#include <utility>

#include "base/sip_hash.h"
#include "frontend/consul/json.h"
#include "frontend/consul/registry/definitions.h"
#include "frontend/consul/registry/filter.h"
#include "frontend/consul/registry/renderer.h"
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
  Query(Replier& replier, std::string_view argument, const Caller& caller, const Topics& topics,
        Filter filter);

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
    return replier_.blocks(topics_.revision_of(topic), {{std::string(topic)}});
  }
  void finish(std::string_view end, int status = 200) {
    body_.append(std::move(out_.append(end)));
    replier_.reply_json(body_, status);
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
  // With the members, if the argument is kServerService.
  std::vector<const Record*> instances() const;
  // The common node is left out while it is empty and each member has a node of its own.
  bool is_listed(const Node& node) const {
    return !node.is_common || node.record != nullptr || !node.instances.empty() ||
           registry_.servers().contains(node.name);
  }
  // With the revision of a node that the argument names by its address.
  const Node* node_unless_blocked(bool& is_blocked);
  void summarize(const Record& record, ByName<client::ServiceSummary>& summary);
  ByName<client::ServiceSummary> selected_summary();
  // An object has each id once, so it shows this record in place of `listed`.
  const Record& meant(const Node& node, RecordsById Node::*list, std::string_view id,
                      const Record& listed) const {
    if ((node.*list).count(id) < 2) return listed;
    const std::vector<const Record*> found = caller_.find(&node, list, id);
    return found.empty() ? listed : *found.front();
  }
  const Record* own_instance() const;
  void node_with_services(bool by_id);
  Verdict add_agent_health(const Record& instance);
  void finish_agent_health(std::optional<Verdict> health, std::string_view not_found);

  const client::Registry& registry_;
  const Topics& topics_;
  Replier& replier_;
  const std::string_view argument_;
  const Caller& caller_;
  Renderer render_;
  std::string& out_ = render_.out;
  net::ReplyBody body_{replier_.memory()};  // what precedes `out_`
  // While this is set, elements are only measured, which is much faster than rendering them. So a
  // list that is far too long is refused without holding up the thread.
  std::optional<size_t> least_bytes_;
  const Filter filter_;
  Filter node_meta_;
  std::vector<std::string> tags_;
  std::set<std::string> names_;  // of the members so far
};

Query::Query(Replier& replier, std::string_view argument, const Caller& caller,
             const Topics& topics, Filter filter)
    : registry_(caller.registry),
      topics_(topics),
      replier_(replier),
      argument_(argument),
      caller_(caller),
      render_(caller),
      filter_(std::move(filter)) {
  for (std::string_view pair : replier.request().all("node-meta")) {
    const std::string_view name = http::take_until(pair, ':');
    node_meta_.operands.push_back(Filter::member_is(name, pair));
  }
  for (const std::string_view tag : replier.request().all("tag")) {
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

std::vector<const Record*> Query::instances() const {
  const client::Records& stored = registry_.instances_of(argument_);
  std::vector<const Record*> all(stored.begin(), stored.end());
  if (client::ascii_lower(argument_) != client::kServerService) return all;
  for (const auto& [node, server] : registry_.servers()) all.push_back(server.get());
  std::ranges::sort(all, client::ByNodeAndId());
  return all;
}

const Node* Query::node_unless_blocked(bool& is_blocked) {
  const Node* node = caller_.node_named(argument_);
  const std::string topic = node_topic(node != nullptr ? node->name : argument_);
  // An address can come to name another node.
  const bool is_alias = (node == nullptr || node->name != argument_) &&
                        net::resolve({std::string(argument_), 0, {}}, true);
  const std::string other(is_alias ? kNodesTopic : std::string_view(topic));
  is_blocked = replier_.blocks(std::max(topics_.revision_of(topic), topics_.revision_of(other)),
                               {{topic}, {other}});
  return node;
}

void Query::summarize(const Record& record, ByName<client::ServiceSummary>& summary) {
  const auto known = summary.find(record.service);
  const auto is_known = [&](std::string_view tag) { return known->second.tags.contains(tag); };
  if (known != summary.end() && std::ranges::all_of(record.tags, is_known)) return;
  if (!record.is_instance() || !selects(record)) return;
  out_.clear();
  if (!filter_.accepts_all()) render_.catalog_entry(record);
  if (!filter_.accepts(out_)) return;
  client::ServiceSummary& service = summary[std::string(record.service)];
  for (const std::string_view tag : record.tags) service.tags.emplace(tag, 1);
}

ByName<client::ServiceSummary> Query::selected_summary() {
  ByName<client::ServiceSummary> summary;
  const std::vector<Rights::Area> everything(1);
  for (const Rights::Area& area : caller_.sees_all() ? everything : caller_.rights.areas) {
    for (const Record* record : registry_.under(area.prefix)) summarize(*record, summary);
  }
  for (const auto& [node, server] : registry_.servers()) summarize(*server, summary);
  return summary;
}

void Query::catalog_services() {
  const bool is_whole = caller_.sees_all() && filter_.accepts_all() && node_meta_.accepts_all();
  if (blocks(is_whole ? kInstancesTopic : kValuesTopic)) return;
  const auto selected = is_whole ? ByName<client::ServiceSummary>() : selected_summary();
  const ByName<client::ServiceSummary>& summary = is_whole ? registry_.summary() : selected;
  out_.assign(1, '{');
  if (is_whole && !summary.contains(client::kServerService)) {
    render_.name(client::kServerService);
    out_ += "[]";
  }
  for (const auto& [name, service] : summary) {
    if (!body_.absorb(out_)) break;
    render_.separate();
    render_.name(name);
    out_ += '[';
    for (const auto& [tag, count] : service.tags) {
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
  for (const Record* instance : instances()) {
    if (selects(*instance)) add([&] { render_.catalog_entry(*instance); });
  }
  finish("]");
}

void Query::catalog_nodes() {
  if (blocks(caller_.sees_all() ? kNodesTopic : kValuesTopic)) return;
  out_ += '[';
  for (const auto& each : registry_.nodes()) {
    const Node& node = each.second;
    if (is_listed(node) && caller_.sees(node) && selects(node)) add([&] { render_.node(node); });
  }
  finish("]");
}

void Query::node_with_services(bool by_id) {
  bool is_blocked = false;
  const Node* node = node_unless_blocked(is_blocked);
  if (is_blocked) return;
  if (node == nullptr || !caller_.sees(*node)) {
    return finish(by_id ? "null" : R"({"Node":null,"Services":null})");
  }
  out_ += R"({"Node":)";
  render_.node(*node);
  out_ += by_id ? R"(,"Services":{)" : R"(,"Services":[)";
  const auto add_service = [&](const Record& instance) {
    if (!caller_.sees(instance)) return;
    add([&] { render_.service(instance); }, by_id ? std::optional(instance.id) : std::nullopt);
  };
  const auto server = registry_.servers().find(node->name);
  if (server != registry_.servers().end()) add_service(*server->second);
  for (const auto& [id, instance] : node->instances) {
    add_service(by_id ? meant(*node, &Node::instances, id, *instance) : *instance);
  }
  finish(by_id ? "}}" : "]}");
}

// Health

void Query::health_service() {
  const std::optional<bool> only_passing = flag_of(replier_.request(), "passing");
  if (!only_passing) return replier_.refuse(400, "Invalid value for ?passing");
  if (blocks(service_topic(argument_))) return;
  const auto passes = [this](const Record& instance) {
    return registry_.health_of(instance) == client::Health::kPassing;
  };
  const std::vector<const Record*> all = instances();
  finish_list([&] {
    for (const Record* instance : all) {
      if (selects(*instance) && (!*only_passing || passes(*instance))) add_health_entry(*instance);
    }
  });
}

void Query::health_checks() {
  if (blocks(service_topic(argument_))) return;
  const std::vector<const Record*> all = instances();
  finish_list([&] {
    for (const Record* instance : all) {
      if (!selects(*instance)) continue;
      visit_checks(*instance, [this](const ShownCheck& shown) { add_check(shown); });
    }
  });
}

void Query::health_node() {
  bool is_blocked = false;
  const Node* node = node_unless_blocked(is_blocked);
  if (is_blocked) return;
  finish_list([&] {
    if (node != nullptr) {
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
        if (is_listed(node) && selects(node)) visit_visible_checks(node, add_in_state);
      }
    }
  });
}

// The agent

const Record* Query::own_instance() const {
  const Node* node = caller_.own_node_with(&Node::instances, argument_);
  const std::vector<const Record*> found = caller_.find(node, &Node::instances, argument_);
  return found.empty() ? nullptr : found.front();
}

void Query::agent_services() {
  out_ += '{';
  for (const Node* node : caller_.own_nodes()) {
    for (const auto& [id, listed] : node->instances) {
      const Record& instance = meant(*node, &Node::instances, id, *listed);
      if (caller_.sees(instance)) add([&] { render_.agent_service(instance); }, instance.id);
    }
  }
  finish("}");
}

void Query::agent_service() {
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

void Query::agent_checks() {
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

Verdict Query::add_agent_health(const Record& instance) {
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
      add_check(shown);
    });
  }
  out_ += fmt::format(R"(],"AggregatedStatus":"{}"}})", verdict_name(worst));
  return worst;
}

void Query::finish_agent_health(std::optional<Verdict> health, std::string_view not_found) {
  constexpr int kStatuses[] = {200, 429, 503, 503};
  const int status = health ? kStatuses[static_cast<size_t>(*health)] : 404;
  if (health) replier_.add_header("X-Consul-Reason", verdict_name(*health));
  const Request& request = replier_.request();
  const bool as_text = request.has("format") ? request.get("format") == "text" : request.wants_text;
  if (!as_text) return finish("", status);
  replier_.reply(status, "text/plain", health ? verdict_name(*health) : not_found);
}

void Query::agent_health_by_id() {
  if (const Record* found = own_instance())
    return finish_agent_health(add_agent_health(*found), {});
  out_ += R"({"AggregatedStatus":"critical","Service":null,"Checks":null})";
  finish_agent_health(std::nullopt, fmt::format("ServiceId {} not found", argument_));
}

void Query::agent_health_by_name() {
  Verdict worst = Verdict::kPassing;
  bool found = false;
  out_ += '[';
  for (const Node* node : caller_.own_nodes()) {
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

std::vector<std::string_view> query_paths() {
  std::vector<std::string_view> paths;
  for (const QueryRow& row : kQueryRows) paths.push_back(row.path);
  return paths;
}

bool takes_filter(std::string_view path) {
  return std::ranges::find(kQueryRows, path, &QueryRow::path)->shape.has_value();
}

void answer_query(std::string_view path, Replier& replier, const Caller& caller,
                  const Topics& topics) {
  const QueryRow& row = *std::ranges::find(kQueryRows, path, &QueryRow::path);
  const std::string_view argument = argument_of(path, replier.request().path);
  if (!row.argument.empty() && argument.empty()) {
    return replier.refuse(400, fmt::format("Missing {}", row.argument));
  }
  Result<Filter> filter = Filter();
  if (row.shape) filter = Filter::parse(replier.request().get("filter"), *row.shape);
  if (!filter) return replier.refuse(400, filter.error().message);
  Query query(replier, argument, caller, topics, std::move(*filter));
  (query.*row.answer)();
}

}  // namespace kvorum::consul::registry
