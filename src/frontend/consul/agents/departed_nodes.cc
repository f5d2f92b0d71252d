#include "frontend/consul/agents/departed_nodes.h"

#include <utility>

#include "frontend/consul/agents/claims.h"

namespace kvorum::consul::agents {

namespace {

bool is_unused_name(const client::RegistryNode& node) {
  return !node.caller_name().empty() && node.instances.empty() && node.record->checks.empty() &&
         node.record->maintenance == nullptr;
}

}  // namespace

std::vector<registry::Plan> DepartedNodes::look(const client::Registry& registry,
                                                const std::set<std::string, std::less<>>& kept_ids,
                                                Monotonic now) {
  constexpr size_t kPlansMax = 64;
  std::vector<registry::Plan> plans;
  const client::ByName<Monotonic> before = std::exchange(idle_since_, {});
  for (const auto& [name, node] : registry.nodes()) {
    const bool is_dead = node.has_agent() && !is_alive(node) && !kept_ids.contains(node.record->id);
    if (!is_dead && !is_unused_name(node)) continue;
    const auto known = before.find(name);
    const Monotonic since = idle_since_[name] = known == before.end() ? now : known->second;
    if (now - since < (is_dead ? kDeadAgentStays : kUnusedNameStays)) continue;
    registry::Edit edit(registry);
    edit.remove(*node.record);
    for (const auto& [id, instance] : node.instances) edit.remove(*instance);
    Result<registry::Plan> plan = edit.finish();
    if (!plan || plans.size() == kPlansMax) continue;
    // The agent may have returned meanwhile.
    plan->expected[node.record->key_of(client::kAgentCheck)] = "";
    plans.push_back(std::move(*plan));
  }
  return plans;
}

}  // namespace kvorum::consul::agents
