// The routes below /v1/catalog that change any node, its services and its checks.

#include "frontend/consul/agents/claims.h"
#include "frontend/consul/registry/update.h"

namespace kvorum::consul::registry {

namespace {

class CatalogUpdate : public Update {
 public:
  using Update::Update;

  void catalog_register();
  void catalog_deregister();

 private:
  std::string catalog_node_name();
  std::string put_node(const std::string& name);
};

std::string CatalogUpdate::catalog_node_name() {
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
std::string CatalogUpdate::put_node(const std::string& name) {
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

void CatalogUpdate::catalog_register() {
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

void CatalogUpdate::catalog_deregister() {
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
  for (const auto& [id, instance] : node->instances) remove_service(node, id);
  if (node->record != nullptr) edit_.remove(*node->record);
}

template <void (CatalogUpdate::*kPlan)()>
tl::expected<Plan, Refusal> tell_catalog(const Instruction& instruction) {
  CatalogUpdate update(instruction);
  (update.*kPlan)();
  return update.finish();
}

constexpr UpdateRow kCatalogUpdateRows[] = {
    {"/v1/catalog/register", tell_catalog<&CatalogUpdate::catalog_register>, true},
    {"/v1/catalog/deregister", tell_catalog<&CatalogUpdate::catalog_deregister>, true},
};

}  // namespace

std::span<const UpdateRow> catalog_update_rows() {
  return kCatalogUpdateRows;
}

}  // namespace kvorum::consul::registry
