#include "frontend/consul/registry/updates.h"

#include <algorithm>

#include "base/check.h"
#include "frontend/consul/agents/claims.h"
#include "frontend/consul/replier.h"

namespace kvorum::consul::registry {

namespace {

class Update {
 public:
  Update(const Caller& caller, const Request& request, std::string_view argument, const Json& body,
         NameScript name_script)
      : caller_(caller), request_(request), argument_(argument), body_(body, refusal_.message) {
    definitions_.name_script = std::move(name_script);
  }

  void register_service();
  void deregister_service();
  void service_maintenance();
  void node_maintenance();
  void register_check();
  void deregister_check();
  void pass_check() { report({client::Health::kPassing, request_.get("note")}); }
  void warn_check() { report({client::Health::kWarning, request_.get("note")}); }
  void fail_check() { report({client::Health::kCritical, request_.get("note")}); }
  void update_check();
  void catalog_register();
  void catalog_deregister();

  tl::expected<Plan, Refusal> finish();

 private:
  bool is_refused() const { return !refusal_.message.empty(); }
  void refuse(int status, std::string message) {
    if (!is_refused()) refusal_ = {status, std::move(message)};
  }
  std::vector<const Record*> find(const Node* node, RecordsById Node::*list, std::string_view id);
  std::vector<const Record*> find_own(RecordsById Node::*list, std::string_view id) {
    return find(caller_.own_node_with(list, id), list, id);
  }
  std::vector<const Record*> replaceable(const Node* node, RecordsById Node::*list,
                                         std::string_view id) const;
  void refuse_if_elsewhere(RecordsById Node::*list, std::string_view what);
  Draft& draft_of(const Record& record);
  Draft& put_service(const ServiceDefinition& service, std::string_view node, std::string_view host,
                     const Record* moved = nullptr);
  const Record* former_instance(const ServiceDefinition& service) const;
  void put_check(Draft& owner, std::string_view node, CheckDefinition check);
  void attach_check(std::string_view own_node, CheckDefinition check);
  void remove_service(const Node* node, std::string_view id);
  void remove_check(const Node* node, std::string_view id);
  void report(const client::CheckState& state);
  std::optional<std::string> maintenance_reason();
  void set_maintenance(const Record& record, const std::optional<std::string>& reason);
  std::string catalog_node_name();
  std::string put_node(const std::string& name);

  const Caller& caller_;
  const client::Registry& registry_ = caller_.registry;
  const client::RegistryLayout& layout_ = registry_.layout();
  const Config& config_ = caller_.config;
  const Request& request_;
  const std::string_view argument_;
  Refusal refusal_;
  const Fields body_;
  Definitions definitions_{refusal_.message, !config_.services.check_networks.empty(),
                           caller_.machine.is_remote ? std::string_view(caller_.machine.host) : ""};
  Edit edit_{registry_};
  std::optional<client::Request> renewal_;
  bool has_new_output_ = false;
};

tl::expected<Plan, Refusal> Update::finish() {
  if (is_refused()) return tl::unexpected(refusal_);
  Result<Plan> plan = edit_.finish();
  if (!plan) return tl::unexpected(Refusal{400, plan.error().message});
  plan->renewal = std::move(renewal_);
  plan->outlasts_renewal = has_new_output_;
  return std::move(*plan);
}

std::vector<const Record*> Update::find(const Node* node, RecordsById Node::*list,
                                        std::string_view id) {
  std::vector<const Record*> found = caller_.find(node, list, id);
  if (found.empty() && node != nullptr && (node->*list).contains(id)) {
    refuse(403, "Permission denied: this user may not read the key that has this ID");
  }
  // Another service's record must not get the caller refused.
  std::vector<const Record*> own = replaceable(node, list, id);
  return own.empty() ? found : own;
}

// A registration passes over the others, so nobody can keep an id from another service.
std::vector<const Record*> Update::replaceable(const Node* node, RecordsById Node::*list,
                                               std::string_view id) const {
  std::vector<const Record*> found = caller_.find(node, list, id);
  std::erase_if(found, [this](const Record* each) { return !caller_.rights.may_write(each->key); });
  return found;
}

// Programs that shared one Consul agent expect to remove each other's registrations.
void Update::refuse_if_elsewhere(RecordsById Node::*list, std::string_view what) {
  for (const auto& [name, node] : registry_.nodes()) {
    if (node.has_agent() || node.is_of_catalog() || caller_.find(&node, list, argument_).empty()) {
      continue;
    }
    return refuse(404, fmt::format(R"(Unknown {} ID "{}" on this machine, but the node {} has it; )"
                                   "use /v1/catalog/deregister, or set consul.shared_agent",
                                   what, argument_, name));
  }
}

// The program that owns such a value renews it by comparing it.
Draft& Update::draft_of(const Record& record) {
  if (!record.is_registered) {
    refuse(400, fmt::format("A Redis client wrote {}; change the checks in its value", record.key));
  }
  return edit_.draft(record.key);
}

// Services

// An id that returns with another name replaces its earlier key.
Draft& Update::put_service(const ServiceDefinition& service, std::string_view node,
                           std::string_view host, const Record* moved) {
  if (config_.services.instances == InstanceRule::kPlain) {
    refuse(400, "Registrations are stored as JSON; set services.instances to auto or all");
  }
  const std::string key = layout_.instance_key(service.name, service.id, node);
  if (moved != nullptr) edit_.remove(*moved);
  for (const Record* record : replaceable(registry_.node(node), &Node::instances, service.id)) {
    if (record->key == key) continue;
    edit_.remove(*record);
    moved = record;
  }
  Draft& draft = edit_.draft(key, moved);
  draft.stored = service.stored;
  draft.stored["host"] = service.address.empty() ? std::string(host) : service.address;
  return draft;
}

// The instance under an earlier name of the caller's node. Several machines share the common node,
// so its instance is only this machine's if the addresses do not say otherwise.
const Record* Update::former_instance(const ServiceDefinition& service) const {
  for (const Node* node : caller_.own_nodes()) {
    if (node->name == caller_.machine.node()) continue;
    for (const Record* record : replaceable(node, &Node::instances, service.id)) {
      const std::string_view address = record->address;
      const bool is_own = !node->is_common || address.starts_with("127.") || address == "::1" ||
                          address == service.address || address == caller_.machine.host;
      if (is_own && record->is_registered) return record;
    }
  }
  return nullptr;
}

void Update::register_service() {
  const ServiceDefinition service = definitions_.agent_service(body_);
  std::vector<CheckDefinition> checks = definitions_.checks_of(service, body_);
  const std::optional<bool> replaces = flag_of(request_, "replace-existing-checks");
  if (!replaces) return refuse(400, "Invalid value for ?replace-existing-checks");
  if (is_refused()) return;
  const std::string_view node = caller_.machine.node();
  Draft& draft = put_service(service, node, caller_.machine.host, former_instance(service));
  if (caller_.machine.has_agent) draft.stored["consul"]["agent"] = true;
  if (*replaces) draft.checks.clear();
  draft.ends_maintenance = *replaces;
  for (CheckDefinition& check : checks) put_check(draft, node, std::move(check));
}

void Update::deregister_service() {
  const Node* node = caller_.own_node_with(&Node::instances, argument_);
  node != nullptr ? remove_service(node, argument_)
                  : refuse_if_elsewhere(&Node::instances, "service");
}

void Update::remove_service(const Node* node, std::string_view id) {
  for (const Record* record : find(node, &Node::instances, id)) edit_.remove(*record);
}

// Checks

// A node has each check once, so the check leaves its former owner.
void Update::put_check(Draft& owner, std::string_view node, CheckDefinition check) {
  const std::string id = check.id;
  const Node* home = registry_.node(node);
  const bool is_on_agent = !check.stored.contains("external") ||
                           (home != nullptr && (home->is_common || home->has_agent()));
  if (id == kAgentCheck && is_on_agent) return refuse(400, "The check ID serfHealth is reserved");
  for (const Record* former : replaceable(home, &Node::check_owners, id)) {
    if (edit_.removes(*former)) continue;
    const bool is_bystander = !edit_.has_draft(former->key);
    Draft& draft = draft_of(*former);
    draft.is_bystander |= is_bystander;
    draft.checks.erase(id);
  }
  owner.is_bystander = false;
  owner.checks[id] = std::move(check);
}

void Update::attach_check(std::string_view own_node, CheckDefinition check) {
  if (check.service_id.empty()) {
    Draft& node = edit_.draft(layout_.node_key(own_node));
    return put_check(node, own_node, std::move(check));
  }
  const auto owners = find(registry_.node(own_node), &Node::instances, check.service_id);
  if (owners.empty()) {
    return refuse(500, fmt::format(R"(ServiceID "{}" does not exist)", check.service_id));
  }
  put_check(draft_of(*owners.front()), owners.front()->node, std::move(check));
}

void Update::register_check() {
  CheckDefinition check = definitions_.agent_check(body_);
  const Node* home = caller_.own_node_with(&Node::instances, check.service_id);
  attach_check(home != nullptr ? home->name : std::string_view(caller_.machine.node()),
               std::move(check));
}

void Update::deregister_check() {
  if (argument_ == kAgentCheck) return;
  if (argument_ == kNodeMaintenance) {
    for (const Node* node : caller_.own_nodes()) remove_check(node, argument_);
  } else if (argument_.starts_with(kServiceMaintenance)) {
    const std::string_view id = argument_.substr(kServiceMaintenance.size());
    remove_check(caller_.own_node_with(&Node::instances, id), argument_);
  } else if (const Node* node = caller_.own_node_with(&Node::check_owners, argument_)) {
    remove_check(node, argument_);
  } else {
    refuse_if_elsewhere(&Node::check_owners, "check");
  }
}

void Update::remove_check(const Node* node, std::string_view id) {
  if (id.starts_with(kServiceMaintenance)) {
    id.remove_prefix(kServiceMaintenance.size());
    for (const Record* record : find(node, &Node::instances, id)) set_maintenance(*record, {});
  } else if (id == kNodeMaintenance) {
    if (node != nullptr && node->record != nullptr) set_maintenance(*node->record, {});
  } else {
    for (const Record* owner : find(node, &Node::check_owners, id)) {
      draft_of(*owner).checks.erase(std::string(id));
    }
  }
}

void Update::report(const client::CheckState& state) {
  auto owners = argument_ == kAgentCheck ? std::vector<const Record*>()
                                         : find_own(&Node::check_owners, argument_);
  std::erase_if(owners, [&](const Record* owner) { return owner->check(argument_)->ttl_ms == 0; });
  // Some clients look for these words, and then register again.
  if (owners.empty()) {
    return refuse(500, fmt::format(R"(CheckID "{}" does not have associated TTL)", argument_));
  }
  const std::string value = state.text();
  for (const Record* owner : owners) {
    const RecordCheck& check = *owner->check(argument_);
    edit_.set_state(*owner, check.leaf, value, check.ttl_ms);
    // A nearly full disk refuses a new output, but not the renewal.
    if (owners.size() == 1 && check.stored != nullptr && check.state().health == state.health) {
      renewal_ = {"RENEW", owner->key_of(check.leaf), check.stored->value,
                  std::to_string(check.ttl_ms)};
      has_new_output_ = check.stored->value != value;
    }
  }
}

void Update::update_check() {
  const std::string status = body_.text("Status");
  const std::string output = body_.text("Output");
  const std::optional<client::Health> health = client::parse_health(status);
  if (!health) return refuse(400, fmt::format("Invalid check status: '{}'", status));
  report({*health, output});
}

// Maintenance

// No reason means that the maintenance ends.
std::optional<std::string> Update::maintenance_reason() {
  const std::optional<bool> enable = flag_of(request_, "enable");
  if (request_.get("enable").empty()) refuse(400, "Missing value for enable");
  if (!enable) refuse(400, "Invalid value for enable; write true or false");
  if (!enable.value_or(false)) return std::nullopt;
  const std::string_view reason = request_.get("reason").substr(0, client::kOutputBytesMax);
  return std::string(reason.empty() ? "Maintenance mode is enabled" : reason);
}

void Update::set_maintenance(const Record& record, const std::optional<std::string>& reason) {
  if (reason) return edit_.set_state(record, client::kMaintenanceLeaf, *reason, 0);
  edit_.remove_state(record, client::kMaintenanceLeaf);
}

void Update::service_maintenance() {
  const std::optional<std::string> reason = maintenance_reason();
  const auto found = find_own(&Node::instances, argument_);
  if (found.empty()) refuse(404, fmt::format(R"(No service registered with ID "{}")", argument_));
  for (const Record* record : found) set_maintenance(*record, reason);
}

void Update::node_maintenance() {
  const std::optional<std::string> reason = maintenance_reason();
  const std::string key = layout_.node_key(caller_.machine.node());
  if (!reason) {
    for (const Node* node : caller_.own_nodes()) remove_check(node, kNodeMaintenance);
    return;
  }
  if (const Record* record = registry_.string_at(key)) return set_maintenance(*record, reason);
  edit_.draft(key);
  edit_.set(client::state_key(key, config_.services.prefix.size(), client::kMaintenanceLeaf),
            *reason);
}

// The catalog

std::string Update::catalog_node_name() {
  const std::string datacenter = body_.text("Datacenter");
  if (!datacenter.empty() && datacenter != config_.consul.datacenter) {
    refuse(500, "No path to datacenter: this cluster is only that of consul.datacenter");
  }
  std::string name = definitions_.name_in(body_, "Node");
  if (name.empty()) refuse(400, "Must provide node");
  const Node* node = caller_.node_named(name);
  return node != nullptr ? std::string(node->name) : name;
}

// Returns the node's address, which its instances without an address follow.
std::string Update::put_node(const std::string& name) {
  const Node* node = registry_.node(name);
  std::string address = body_.text("Address");
  // An agent would undo the update with its next heartbeat.
  if (node != nullptr && (body_.flag("SkipNodeUpdate") || node->has_agent())) {
    return node->is_common ? caller_.machine.host : std::string(node->address());
  }
  if (address.empty()) refuse(400, "Must provide address, or SkipNodeUpdate for an existing node");
  Json::object_t& stored = edit_.draft(layout_.node_key(name)).stored;
  stored = definitions_.catalog_node(body_);
  if (node != nullptr && !node->caller_name().empty() && node->address() == address) {
    stored["consul"]["caller"] = node->caller_name();
  }
  if (node == nullptr || (node->record && node->record->address == address)) return address;
  for (const auto& [id, instance] : node->instances) {
    if (instance->has_node_address) draft_of(*instance).stored["host"] = address;
  }
  return address;
}

void Update::catalog_register() {
  const std::string name = catalog_node_name();
  const std::string address = put_node(name);
  ServiceDefinition service;
  Draft* draft = nullptr;
  if (const Json* object = body_.find("Service")) {
    service = definitions_.catalog_service(Fields(*object, refusal_.message));
    draft = &put_service(service, name, address);
  }
  for (CheckDefinition& check : definitions_.catalog_checks(body_)) {
    if (draft != nullptr && check.service_id == service.id) {
      put_check(*draft, name, std::move(check));
    } else {
      attach_check(name, std::move(check));
    }
  }
}

void Update::catalog_deregister() {
  const Node* node = registry_.node(catalog_node_name());
  const std::string service_id = body_.text("ServiceID");
  const std::string check_id = body_.text("CheckID");
  if (node == nullptr) return;
  if (!service_id.empty()) return remove_service(node, service_id);
  if (!check_id.empty()) return remove_check(node, check_id);
  // Consul's agent would register its services again, but here they would be lost.
  if (node->is_common) return refuse(400, "This node is the cluster; give a ServiceID or CheckID");
  if (agents::is_alive(*node) && node->record->port != 0) {
    return refuse(400, "This node is a running member; give a ServiceID or CheckID");
  }
  if (node->record != nullptr) edit_.remove(*node->record);
  for (const auto& [id, instance] : node->instances) remove_service(node, id);
}

struct UpdateRow {
  std::string_view path;
  void (Update::*plan)();
  bool has_body = false;
};

constexpr UpdateRow kUpdateRows[] = {
    {"/v1/agent/service/register", &Update::register_service, true},
    {"/v1/agent/service/deregister/", &Update::deregister_service},
    {"/v1/agent/service/maintenance/", &Update::service_maintenance},
    {"/v1/agent/maintenance", &Update::node_maintenance},
    {"/v1/agent/check/register", &Update::register_check, true},
    {"/v1/agent/check/deregister/", &Update::deregister_check},
    {"/v1/agent/check/pass/", &Update::pass_check},
    {"/v1/agent/check/warn/", &Update::warn_check},
    {"/v1/agent/check/fail/", &Update::fail_check},
    {"/v1/agent/check/update/", &Update::update_check, true},
    {"/v1/catalog/register", &Update::catalog_register, true},
    {"/v1/catalog/deregister", &Update::catalog_deregister, true},
};

}  // namespace

std::vector<std::string_view> update_paths() {
  std::vector<std::string_view> paths;
  for (const UpdateRow& row : kUpdateRows) paths.push_back(row.path);
  return paths;
}

tl::expected<Plan, Refusal> plan_update(std::string_view path, const Caller& caller,
                                        const Request& request, NameScript name_script) {
  const UpdateRow* row = std::ranges::find(kUpdateRows, path, &UpdateRow::path);
  CHECK(row != std::end(kUpdateRows));
  const std::string_view argument = argument_of(path, request.path);
  if (path.ends_with('/') && argument.empty()) return tl::unexpected(Refusal{400, "Missing ID"});
  if (request.body.size() > kDefinitionBytesMax) {
    return tl::unexpected(
        Refusal{413, fmt::format("The body is longer than {} bytes", kDefinitionBytesMax)});
  }
  const Result<Json> body = parse_json(row->has_body ? std::string_view(request.body) : "null");
  if (!body) return tl::unexpected(Refusal{400, body.error().message});
  Update update(caller, request, argument, *body, std::move(name_script));
  (update.*row->plan)();
  return update.finish();
}

}  // namespace kvorum::consul::registry
