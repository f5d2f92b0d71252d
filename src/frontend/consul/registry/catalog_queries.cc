// The routes below /v1/catalog and /v1/health that read the registry.

#include <algorithm>
#include <utility>

#include "base/letter_case.h"
#include "base/split.h"
#include "frontend/consul/json.h"
#include "frontend/consul/registry/definitions.h"
#include "frontend/consul/registry/query.h"

namespace kvorum::consul::registry {

namespace {

// Tries both cases of each letter, as far as some node's name begins so.
const Node* node_in_any_case(const ByName<Node>& nodes, std::string_view name) {
  std::vector<std::string> starts(1);
  for (const char lower : lower_case(name)) {
    std::vector<std::string> longer;
    const auto extend = [&](std::string start) {
      const auto next = nodes.lower_bound(start);
      if (next != nodes.end() && next->first.starts_with(start)) longer.push_back(std::move(start));
    };
    for (const std::string& start : starts) {
      extend(start + lower);
      if (lower >= 'a' && lower <= 'z') extend(start + static_cast<char>(lower - 'a' + 'A'));
    }
    // Many names that differ only in case must not make this slow.
    constexpr size_t kStartsMax = 16;
    longer.resize(std::min(longer.size(), kStartsMax));
    starts = std::move(longer);
  }
  for (const std::string& start : starts) {
    if (const auto found = nodes.find(start); found != nodes.end()) return &found->second;
  }
  return nullptr;
}

class CatalogQuery : public Query {
 public:
  explicit CatalogQuery(const Question& question);

  void catalog_services();
  void catalog_service();
  void catalog_nodes();
  void catalog_node() { node_with_services(true); }
  void catalog_node_services() { node_with_services(false); }
  void health_service();
  void health_checks();
  void health_node();
  void health_state();

 private:
  bool blocks(std::string_view topic) { return blocks(topic, topic, false); }
  // Reports the revision of `counted`. `with_nodes`: the result also depends on all nodes.
  bool blocks(std::string_view counted, std::string_view awaited, bool with_nodes);
  void read_tags();
  bool selects(const Node& node) const { return node_meta_.accepts(render_.meta_of(node)); }
  bool selects(const Record& record);
  void add_check(const ShownCheck& shown);
  void add_health_entry(const Record& instance);
  // Replies with the list of what `add_all` adds. That may be called twice: see `least_bytes_`.
  void finish_list(FunctionRef<void()> add_all);
  // With the members, if the argument is kServerService.
  std::vector<const Record*> instances() const;
  // The common node is left out while it is empty and each member has a node of its own.
  bool is_listed(const Node& node) const {
    return !node.is_common || node.record != nullptr || !node.instances.empty() ||
           registry_.servers().contains(node.name);
  }
  const Node* node_unless_blocked(std::string_view counted, bool& is_blocked);
  void summarize(const Record& record, ByName<client::ServiceSummary>& summary);
  ByName<client::ServiceSummary> selected_summary();
  void node_with_services(bool by_id);

  // While this is set, elements are only measured, which is much faster than rendering them. So a
  // list that is far too long is refused without holding up the thread.
  std::optional<size_t> least_bytes_;
  Filter node_meta_;
  std::vector<std::string> tags_;
};

CatalogQuery::CatalogQuery(const Question& question) : Query(question) {
  for (std::string_view pair : replier_.request().all("node-meta")) {
    const std::string_view name = take_until(pair, ':');
    node_meta_.operands.push_back(Filter::member_is(name, pair));
  }
}

void CatalogQuery::read_tags() {
  for (const std::string_view tag : replier_.request().all("tag")) {
    if (!tag.empty()) tags_.push_back(lower_case(tag));
  }
}

bool CatalogQuery::blocks(std::string_view counted, std::string_view awaited, bool with_nodes) {
  uint64_t revision = topics_.revision_of(counted);
  std::vector<Awaited> topics{{std::string(awaited)}};
  const auto add_topic = [&](std::string_view topic) {
    revision = std::max(revision, topics_.revision_of(topic));
    topics.push_back({std::string(topic)});
  };
  if (with_nodes) add_topic(kNodesTopic);
  // A user sees the checks of the nodes on which it sees an instance.
  if (counted == kChecksTopic && !caller_.sees_all()) {
    revision = std::max(revision, topics_.revision_of(kValuesTopic));
    if (awaited == kChecksTopic) add_topic(kValuesTopic);
  }
  return replier_.blocks(revision, topics);
}

bool CatalogQuery::selects(const Record& record) {
  for (const std::string& wanted : tags_) {
    const auto matches = [&](std::string_view tag) {
      return tag.size() == wanted.size() && lower_case(tag) == wanted;
    };
    if (std::ranges::none_of(record.tags, matches)) return false;
  }
  return caller_.sees(record) && (node_meta_.accepts_all() || selects(render_.node_of(record)));
}

void CatalogQuery::add_check(const ShownCheck& shown) {
  if (!least_bytes_) return add([&] { render_.check(shown); });
  *least_bytes_ += least_bytes_of(shown);
}

void CatalogQuery::add_health_entry(const Record& instance) {
  if (!least_bytes_) return add([&] { render_.health_entry(instance); });
  *least_bytes_ += least_bytes_of(instance);
  const auto measure = [this](const ShownCheck& shown) { add_check(shown); };
  visit_checks(instance, measure);
  if (const Record* node = node_record_of(instance)) visit_checks(*node, measure);
}

void CatalogQuery::finish_list(FunctionRef<void()> add_all) {
  if (filter_.accepts_all()) {
    least_bytes_ = 0;
    add_all();
    body_.expect(*std::exchange(least_bytes_, std::nullopt));
  }
  out_ += '[';
  if (!body_.is_refused()) add_all();
  finish("]");
}

// The catalog

std::vector<const Record*> CatalogQuery::instances() const {
  const client::Records& stored = registry_.instances_of(argument_);
  std::vector<const Record*> all(stored.begin(), stored.end());
  if (lower_case(argument_) != client::kServerService) return all;
  for (const auto& [node, server] : registry_.servers()) all.push_back(server.get());
  std::ranges::sort(all, client::ByNodeAndId());
  return all;
}

const Node* CatalogQuery::node_unless_blocked(std::string_view counted, bool& is_blocked) {
  const Node* node = caller_.node_named(argument_);
  // An address can come to name another node.
  const bool is_alias = (node == nullptr || node->name != argument_) &&
                        net::resolve({std::string(argument_), 0, {}}, true);
  if (node == nullptr) node = node_in_any_case(registry_.nodes(), argument_);
  is_blocked = blocks(counted, node_topic(node != nullptr ? node->name : argument_), is_alias);
  return node;
}

void CatalogQuery::summarize(const Record& record, ByName<client::ServiceSummary>& summary) {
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

ByName<client::ServiceSummary> CatalogQuery::selected_summary() {
  ByName<client::ServiceSummary> summary;
  const std::vector<Rights::Area> everything(1);
  for (const Rights::Area& area : caller_.sees_all() ? everything : caller_.rights.areas) {
    for (const Record* record : registry_.under(area.prefix)) summarize(*record, summary);
  }
  for (const auto& [node, server] : registry_.servers()) summarize(*server, summary);
  return summary;
}

void CatalogQuery::catalog_services() {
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

void CatalogQuery::catalog_service() {
  read_tags();
  if (blocks(service_topic(argument_))) return;
  out_ += '[';
  for (const Record* instance : instances()) {
    if (selects(*instance)) add([&] { render_.catalog_entry(*instance); });
  }
  finish("]");
}

void CatalogQuery::catalog_nodes() {
  if (blocks(caller_.sees_all() ? kNodesTopic : kValuesTopic)) return;
  out_ += '[';
  for (const auto& each : registry_.nodes()) {
    const Node& node = each.second;
    if (is_listed(node) && caller_.sees(node) && selects(node)) add([&] { render_.node(node); });
  }
  finish("]");
}

void CatalogQuery::node_with_services(bool by_id) {
  bool is_blocked = false;
  const Node* node = node_unless_blocked(kValuesTopic, is_blocked);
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

void CatalogQuery::health_service() {
  read_tags();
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

void CatalogQuery::health_checks() {
  if (blocks(kChecksTopic, service_topic(argument_), !node_meta_.accepts_all())) return;
  const std::vector<const Record*> all = instances();
  finish_list([&] {
    for (const Record* instance : all) {
      if (!selects(*instance)) continue;
      visit_checks(*instance, [this](const ShownCheck& shown) { add_check(shown); });
    }
  });
}

void CatalogQuery::health_node() {
  bool is_blocked = false;
  const Node* node = node_unless_blocked(kChecksTopic, is_blocked);
  if (is_blocked) return;
  finish_list([&] {
    if (node != nullptr) {
      visit_visible_checks(*node, [this](const ShownCheck& shown) { add_check(shown); });
    }
  });
}

void CatalogQuery::health_state() {
  const bool is_any = argument_ == "any";
  const bool only_failing = !is_any && argument_ != "passing";
  if (blocks(kChecksTopic, only_failing ? kFailingTopic : kChecksTopic, !node_meta_.accepts_all()))
    return;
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

template <void (CatalogQuery::*kAnswer)()>
void ask_catalog(const Question& question) {
  CatalogQuery query(question);
  (query.*kAnswer)();
}

constexpr QueryRow kCatalogQueryRows[] = {
    {"/v1/catalog/services", ask_catalog<&CatalogQuery::catalog_services>, Shape::kCatalogEntry},
    {"/v1/catalog/service/", ask_catalog<&CatalogQuery::catalog_service>, Shape::kCatalogEntry,
     "service name"},
    {"/v1/catalog/nodes", ask_catalog<&CatalogQuery::catalog_nodes>, Shape::kNode},
    {"/v1/catalog/node/", ask_catalog<&CatalogQuery::catalog_node>, Shape::kService, "node name"},
    {"/v1/catalog/node-services/", ask_catalog<&CatalogQuery::catalog_node_services>,
     Shape::kService, "node name"},
    {"/v1/health/service/", ask_catalog<&CatalogQuery::health_service>, Shape::kHealthEntry,
     "service name"},
    {"/v1/health/checks/", ask_catalog<&CatalogQuery::health_checks>, Shape::kCheck,
     "service name"},
    {"/v1/health/node/", ask_catalog<&CatalogQuery::health_node>, Shape::kCheck, "node name"},
    {"/v1/health/state/", ask_catalog<&CatalogQuery::health_state>, Shape::kCheck, "check state"},
};

}  // namespace

std::span<const QueryRow> catalog_query_rows() {
  return kCatalogQueryRows;
}

}  // namespace kvorum::consul::registry
