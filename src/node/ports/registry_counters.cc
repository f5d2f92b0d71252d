#include "node/ports/registry_counters.h"

#include "client/registry/registry.h"

namespace kvorum::server {

namespace {

struct RegistryCensus {
  void count(const client::Registry& registry) {
    for (const auto& [name, service] : registry.summary()) instances[0] += service.instances;
    for (const client::Record* record : registry.failing()) {
      record->is_node() ? count_node(registry, *record) : count_instance(registry, *record);
    }
  }

  void count_node(const client::Registry& registry, const client::Record& node) {
    const client::RecordCheck* agent = node.check(client::kAgentCheck);
    if (agent != nullptr && agent->state().health == client::Health::kCritical) ++failed_nodes;
    for (const auto& [id, instance] : registry.node(node.node)->instances) {
      if (instance->own_health == client::Health::kPassing) count_instance(registry, *instance);
    }
  }

  // It has been counted as passing.
  void count_instance(const client::Registry& registry, const client::Record& instance) {
    --instances[0];
    ++instances[static_cast<size_t>(registry.health_of(instance))];
  }

  std::array<uint64_t, 3> instances{};
  uint64_t failed_nodes = 0;
};

}  // namespace

void RegistryCounters::sample(const client::Registry* registry) {
  RegistryCensus census;
  if (registry != nullptr) census.count(*registry);
  for (size_t i = 0; i < instances.size(); ++i) instances[i] = census.instances[i];
  failed_nodes = census.failed_nodes;
  loaded = registry != nullptr;
}

}  // namespace kvorum::server
