// The routes below /v1/agent that change the services and checks of the caller's node.

#include <algorithm>

#include "frontend/consul/registry/update.h"

namespace kvorum::consul::registry {

namespace {

class AgentUpdate : public Update {
 public:
  using Update::Update;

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

 private:
  std::vector<const Record*> find_own(RecordsById Node::*list, std::string_view id) {
    return find(caller_.own_node_with(list, id), list, id);
  }
  void refuse_if_elsewhere(RecordsById Node::*list, std::string_view what);
  const Record* former_instance(const ServiceDefinition& service) const;
  void add_check(const Fields& body);
  void report(const client::CheckState& state);
  std::optional<std::string> maintenance_reason();
};

// Programs that shared one Consul agent expect to remove each other's registrations.
void AgentUpdate::refuse_if_elsewhere(RecordsById Node::*list, std::string_view what) {
  for (const auto& [name, node] : registry_.nodes()) {
    if (node.has_agent() || node.is_of_catalog() || caller_.find(&node, list, argument_).empty()) {
      continue;
    }
    return refuse(404, fmt::format(R"(Unknown {} ID "{}" on this machine, but the node {} has it; )"
                                   "use /v1/catalog/deregister, or set consul.shared_agent",
                                   what, argument_, name));
  }
}

// Services

// The instance under an earlier name of the caller's node. Several machines share the common node,
// so its instance is only this machine's if the addresses do not say otherwise.
const Record* AgentUpdate::former_instance(const ServiceDefinition& service) const {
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

void AgentUpdate::register_service() {
  const ServiceDefinition service = definitions_.agent_service(body_);
  std::vector<CheckDefinition> checks = definitions_.checks_of(service, body_);
  const std::optional<bool> replaces = flag_of(request_, "replace-existing-checks");
  if (!replaces) return refuse(400, "Invalid value for ?replace-existing-checks");
  if (is_refused()) return;
  const Record* former = former_instance(service);
  // A move would end the sessions that depend on its checks.
  const bool stays = former != nullptr && caller_.has_sessions(*former);
  const std::string_view node = stays ? former->node : caller_.machine.node();
  Draft& draft = put_service(service, node, caller_.machine.host, stays ? nullptr : former);
  edit_.note_registration(layout_.instance_key(service.name, service.id, node));
  if (caller_.machine.has_agent && !stays) draft.stored["consul"]["agent"] = true;
  if (*replaces) draft.checks.clear();
  draft.ends_maintenance = *replaces;
  for (CheckDefinition& check : checks) put_check(draft, node, std::move(check));
}

void AgentUpdate::deregister_service() {
  const Node* node = caller_.own_node_with(&Node::instances, argument_);
  node != nullptr ? remove_service(node, argument_)
                  : refuse_if_elsewhere(&Node::instances, "service");
}

// Checks

// One by one, each check of a node would rewrite all the others.
void AgentUpdate::register_check() {
  const Json* list = definitions_.rules.is_file ? body_.find("Checks") : nullptr;
  if (list == nullptr) return add_check(body_);
  for (const Json& body : *list) add_check({body, refusal_.message});
}

void AgentUpdate::add_check(const Fields& body) {
  CheckDefinition check = definitions_.agent_check(body);
  const Node* home = caller_.own_node_with(&Node::instances, check.service_id);
  // A check of a node stays there, or its old copy would fail for lack of reports.
  for (const Node* node : caller_.own_nodes()) {
    const bool has_it = node->record != nullptr && node->record->check(check.id) != nullptr;
    if (home == nullptr && check.service_id.empty() && has_it) home = node;
  }
  attach_check(home != nullptr ? home->name : std::string_view(caller_.machine.node()),
               std::move(check));
}

void AgentUpdate::deregister_check() {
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

void AgentUpdate::report(const client::CheckState& state) {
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

void AgentUpdate::update_check() {
  const std::string status = body_.text("Status");
  const std::string output = body_.text("Output");
  const std::optional<client::Health> health = client::parse_health(status);
  if (!health) return refuse(400, fmt::format("Invalid check status: '{}'", status));
  report({*health, output});
}

// Maintenance

// No reason means that the maintenance ends.
std::optional<std::string> AgentUpdate::maintenance_reason() {
  const std::optional<bool> enable = flag_of(request_, "enable");
  if (request_.get("enable").empty()) refuse(400, "Missing value for enable");
  if (!enable) refuse(400, "Invalid value for enable; write true or false");
  if (!enable.value_or(false)) return std::nullopt;
  const std::string_view reason = request_.get("reason").substr(0, client::kOutputBytesMax);
  return std::string(reason.empty() ? "Maintenance mode is enabled" : reason);
}

void AgentUpdate::service_maintenance() {
  const std::optional<std::string> reason = maintenance_reason();
  const auto found = find_own(&Node::instances, argument_);
  if (found.empty()) refuse(404, fmt::format(R"(No service registered with ID "{}")", argument_));
  for (const Record* record : found) set_maintenance(*record, reason);
}

void AgentUpdate::node_maintenance() {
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

template <void (AgentUpdate::*kPlan)()>
tl::expected<Plan, Refusal> tell_agent(const Instruction& instruction) {
  AgentUpdate update(instruction);
  (update.*kPlan)();
  return update.finish();
}

constexpr UpdateRow kAgentUpdateRows[] = {
    {"/v1/agent/service/register", tell_agent<&AgentUpdate::register_service>, true},
    {"/v1/agent/service/deregister/", tell_agent<&AgentUpdate::deregister_service>},
    {"/v1/agent/service/maintenance/", tell_agent<&AgentUpdate::service_maintenance>},
    {"/v1/agent/maintenance", tell_agent<&AgentUpdate::node_maintenance>},
    {"/v1/agent/check/register", tell_agent<&AgentUpdate::register_check>, true},
    {"/v1/agent/check/deregister/", tell_agent<&AgentUpdate::deregister_check>},
    {"/v1/agent/check/pass/", tell_agent<&AgentUpdate::pass_check>},
    {"/v1/agent/check/warn/", tell_agent<&AgentUpdate::warn_check>},
    {"/v1/agent/check/fail/", tell_agent<&AgentUpdate::fail_check>},
    {"/v1/agent/check/update/", tell_agent<&AgentUpdate::update_check>, true},
};

}  // namespace

std::span<const UpdateRow> agent_update_rows() {
  return kAgentUpdateRows;
}

}  // namespace kvorum::consul::registry
