#include "frontend/consul/kv/session_conditions.h"

#include <algorithm>

#include "base/letter_case.h"
#include "frontend/consul/registry/caller.h"

namespace kvorum::consul {

namespace {

using client::Record;

std::vector<const Record*> owners_of(const client::RegistryNode* node, const std::string& check) {
  std::vector<const Record*> owners;
  if (node == nullptr) return owners;
  for (auto [each, end] = node->check_owners.equal_range(check); each != end; ++each) {
    // Only a node that was registered in the catalog can leave this check to a service.
    if (check != client::kAgentCheck || each->second->is_node() || node->is_of_catalog()) {
      owners.push_back(each->second);
    }
  }
  return owners;
}

std::vector<std::string> checks_of(const Session& session) {
  std::vector<std::string> ids = session.node_checks;
  ids.insert(ids.end(), session.service_checks.begin(), session.service_checks.end());
  return ids;
}

}  // namespace

Status SessionCondition::test(const client::Registry& registry) const {
  const client::RegistryNode* home = registry.node(node);
  if (!check) return home != nullptr ? ok() : fail("Missing node registration");
  const bool has_no_agent = home != nullptr && !home->is_of_catalog() && !home->has_agent();
  if (*check == client::kAgentCheck && !service && has_no_agent) return ok();
  const auto owners_on = [this](const client::RegistryNode* one) {
    std::vector<const Record*> all = owners_of(one, *check);
    std::erase_if(all,
                  [this](const Record* owner) { return service && owner->service != *service; });
    return all;
  };
  std::vector<const Record*> owners = owners_on(home);
  // A member with another consul.node_name has that node's instances under its own name.
  if (owners.empty() && on_common_node) {
    owners = owners_on(registry.node(registry.layout().common_node));
  }
  if (owners.empty()) return fail("Missing check '{}' registration", *check);
  registry::sort_by_claim(owners, *check, nullptr);
  if (owners.front()->check(*check)->state().health != client::Health::kCritical) return ok();
  return fail("Check '{}' is in critical state", *check);
}

std::vector<SessionCondition> conditions_of(const Session& session) {
  std::vector<SessionCondition> conditions;
  if (!session.node.empty()) conditions.push_back({session.node});
  for (const std::string& id : checks_of(session)) {
    if (const auto owner = session.owners.find(id); owner != session.owners.end()) {
      const Session::Owner& names = owner->second;
      conditions.push_back({names.node, id, names.service, names.is_common});
    } else if (!session.node.empty()) {
      conditions.push_back({session.node, id});
    } else if (id != client::kAgentCheck) {
      // Without owners, the other callers' nodes were named after their addresses.
      conditions.push_back({session.agent, id, {}, !net::resolve({session.agent, 0, {}}, true)});
    }
  }
  return conditions;
}

void bind_session(Session& session, const client::Registry& registry, const Machine& machine,
                  const Rights& rights) {
  const std::string& common = registry.layout().common_node;
  const bool names_common = lower_case(session.node) == lower_case(common);
  // An agent names its node, and that name may be the address from which it calls.
  const client::RegistryNode* named = registry.node(session.node);
  const bool is_own_name = session.node == machine.node() ||
                           (machine.is_remote && session.node == machine.host && named == nullptr);
  const bool names_own =
      session.node.empty() ||
      (is_own_name && (named == nullptr || !named->has_agent() || machine.has_agent));
  std::vector<std::string> nodes = names_own ? machine.nodes : std::vector{session.node};
  if (names_common) nodes = {common};
  session.agent = names_common ? common : machine.node();
  if (names_own || names_common)
    session.node = machine.has_agent && !names_common ? machine.node() : "";
  const client::RegistryNode* home = registry.node(session.node);
  if (session.implies_agent_check && home != nullptr && home->has_agent() &&
      std::ranges::count(session.node_checks, client::kAgentCheck) == 0) {
    session.node_checks.emplace_back(client::kAgentCheck);
  }
  session.owners.clear();
  for (const std::string& id : checks_of(session)) {
    std::vector<const Record*> owners;
    for (const std::string& node : nodes) {
      if (id == client::kAgentCheck && node != session.node) continue;
      std::ranges::copy(owners_of(registry.node(node), id), std::back_inserter(owners));
      const auto is_own = [&](const Record* owner) { return rights.may_write(owner->key); };
      if (std::ranges::any_of(owners, is_own)) break;
    }
    if (owners.empty()) continue;
    registry::sort_by_claim(owners, id, &rights);
    const Record& owner = *owners.front();
    session.owners[id] = {std::string(owner.node), std::string(owner.service),
                          owner.node == common};
  }
}

}  // namespace kvorum::consul
