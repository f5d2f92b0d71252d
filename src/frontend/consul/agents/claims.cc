#include "frontend/consul/agents/claims.h"

#include <unistd.h>

#include <algorithm>

#include "base/sip_hash.h"
#include "net/machine.h"

namespace kvorum::consul::agents {

namespace {

constexpr std::string_view kAliveState = "passing Agent alive and reachable";

std::string heartbeat_key(const client::RegistryLayout& layout, std::string_view node) {
  return client::state_key(layout.node_key(node), layout.prefix.size(), client::kAgentCheck);
}

}  // namespace

std::string node_id_of(std::string_view text) {
  std::string id = fmt::format("{:016x}", sip_hash({}, text));
  id += fmt::format("{:016x}", sip_hash({}, id));
  for (const size_t dash : {8U, 13U, 18U, 23U}) id.insert(dash, 1, '-');
  return id;
}

std::string machine_host_name() {
  const std::string name = net::machine_name();
  return !name.empty() && client::is_plain_name(name) ? name : "machine";
}

bool is_alive(const client::RegistryNode& node) {
  const client::RecordCheck* check =
      node.has_agent() ? node.record->check(client::kAgentCheck) : nullptr;
  return check != nullptr && check->stored != nullptr;
}

bool may_claim(const client::Registry& registry, const Claim& claim) {
  const client::RegistryNode* node = registry.node(claim.name);
  if (node == nullptr) return true;
  if (node->is_common) return false;
  if (node->record == nullptr || node->record->id == claim.id) return true;
  if (is_alive(*node)) return false;
  // A member and another agent may share a machine, and keep their instances in different ways.
  const bool is_of_kind =
      !node->has_agent() || (node->record->port != 0) == (claim.server_port != 0);
  const std::string_view address = node->record->address;
  return claim.insists || (is_of_kind && (address.empty() || address == claim.address));
}

std::optional<std::string> free_name_for(const client::Registry& registry, Claim claim) {
  std::string address = claim.address;
  std::ranges::replace_if(
      address, [](char c) { return c == '.' || c == ':'; }, '-');
  const std::string names[] = {claim.name, fmt::format("{}-{}", claim.name, address),
                               fmt::format("{}-{}", claim.name, claim.id.substr(0, 8))};
  for (const std::string& name : names) {
    claim.name = name;
    if (may_claim(registry, claim)) return name;
  }
  return std::nullopt;
}

registry::Draft& draft_claim(registry::Edit& edit, const client::RegistryLayout& layout,
                             const Claim& claim) {
  registry::Draft& draft = edit.draft(layout.node_key(claim.name));
  Json own{{"agent", true}, {"id", claim.id}, {"address", claim.address}};
  if (claim.server_port != 0) own["server_port"] = claim.server_port;
  draft.stored["consul"] = std::move(own);
  const std::string id(client::kAgentCheck);
  draft.checks[id] = {.id = id,
                      .service_id = {},
                      .state = std::string(kAliveState),
                      .stored = {{"id", id},
                                 {"name", "Serf Health Status"},
                                 {"ttl_ms", static_cast<uint64_t>(kHeartbeatTtl.count())}}};
  return draft;
}

void restart_probes_if_failed(registry::Edit& edit, const client::Registry& registry,
                              std::string_view node) {
  const client::RegistryNode* found = registry.node(node);
  if (found == nullptr || is_alive(*found)) return;
  const auto restart = [&edit](const client::Record& record) {
    if (!record.is_of_agent) return;
    for (const client::RecordCheck& check : record.checks) {
      if (!check.is_probe) continue;
      edit.set_state(record, check.leaf, client::CheckState::started_over().text(), 0);
    }
  };
  if (found->record != nullptr) restart(*found->record);
  for (const auto& [id, instance] : found->instances) restart(*instance);
}

Result<registry::Plan> plan_heartbeat(registry::Edit& edit, const client::Registry& registry,
                                      std::string_view node) {
  Result<registry::Plan> plan = edit.finish();
  if (!plan) return plan;
  const std::string key = heartbeat_key(registry.layout(), node);
  if (const client::StoredState* alive = registry.state_at(key)) {
    // The copy may lag, and only a plan that knows of the failure may revive the node.
    plan->expected[key] = alive->value;
    plan->renewal = renewal_of(registry.layout(), node);
    plan->outlasts_renewal = !plan->commands.empty();
  }
  plan->commands.push_back(
      {"SET", key, std::string(kAliveState), "PX", std::to_string(kHeartbeatTtl.count())});
  return plan;
}

client::Request renewal_of(const client::RegistryLayout& layout, std::string_view node) {
  return {"RENEW", heartbeat_key(layout, node), std::string(kAliveState),
          std::to_string(kHeartbeatTtl.count())};
}

}  // namespace kvorum::consul::agents
