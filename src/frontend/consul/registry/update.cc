#include "frontend/consul/registry/update.h"

#include <algorithm>

namespace kvorum::consul::registry {

Update::Update(const Instruction& instruction)
    : caller_(instruction.caller),
      request_(instruction.request),
      argument_(instruction.argument),
      body_(instruction.body, refusal_.message) {
  definitions_.rules = instruction.rules;
}

tl::expected<Plan, Refusal> Update::finish() {
  refusal_.is_own_limit = refusal_.status == 400 && !definitions_.is_wrong_for_consul();
  if (is_refused()) return tl::unexpected(refusal_);
  Result<Plan> plan = edit_.finish();
  if (!plan) return tl::unexpected(Refusal{400, plan.error().message, true});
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

// The program that owns such a value renews it by comparing it.
Draft& Update::draft_of(const Record& record) {
  if (!record.is_registered) {
    refuse(400, fmt::format("A Redis client wrote {}; change the checks in its value", record.key));
  }
  return edit_.draft(record.key);
}

// An id that returns with another name replaces its earlier key.
Draft& Update::put_service(const ServiceDefinition& service, std::string_view node,
                           std::string_view host, const Record* moved) {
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

void Update::remove_service(const Node* node, std::string_view id) {
  for (const Record* record : find(node, &Node::instances, id)) edit_.remove(*record);
}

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
    // It says that the checks are meant as in Consul.
    node.stored.try_emplace("consul", Json::object());
    return put_check(node, own_node, std::move(check));
  }
  const auto owners = find(registry_.node(own_node), &Node::instances, check.service_id);
  if (owners.empty()) {
    return refuse(500, fmt::format(R"(ServiceID "{}" does not exist)", check.service_id));
  }
  put_check(draft_of(*owners.front()), owners.front()->node, std::move(check));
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

void Update::set_maintenance(const Record& record, const std::optional<std::string>& reason) {
  if (!reason) return edit_.remove_state(record, client::kMaintenanceLeaf);
  // As in Consul, the first reason stays.
  const client::StoredState* begun = record.maintenance;
  edit_.set_state(record, client::kMaintenanceLeaf, begun != nullptr ? begun->value : *reason, 0);
}

}  // namespace kvorum::consul::registry
