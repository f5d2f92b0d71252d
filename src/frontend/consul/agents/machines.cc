#include "frontend/consul/agents/machines.h"

#include <algorithm>
#include <utility>

#include "base/letter_case.h"
#include "frontend/consul/logins.h"
#include "frontend/consul/registry/plans.h"

namespace kvorum::consul::agents {

std::string node_name_for(const client::Registry& registry, const std::string& full_name) {
  for (const std::string& name : {full_name.substr(0, full_name.find('.')), full_name}) {
    const bool is_number = name.find_first_not_of("0123456789.") == std::string::npos;
    if (is_number || lower_case(name) == "localhost") continue;
    const client::RegistryNode* node = registry.node(name);
    if (node == nullptr || node->caller_name() == full_name) return name;
    // Instances that have outlasted their node's record.
    if (!node->is_common && node->record == nullptr) return name;
  }
  return {};
}

std::optional<Machine> Machines::find(const net::Endpoints& caller, MachineUse use, Retry retry) {
  const Config::Consul& options = context_.config.consul;
  const std::string host(net::host_of(caller.peer));
  if (options.shared_agent) return Machine{{options.node_name}, host, !caller.peer_is_loopback};
  if (caller.peer_is_loopback) return find_local(host, use != MachineUse::kLooks, std::move(retry));
  return find_remote(host, use == MachineUse::kRegisters, std::move(retry));
}

std::optional<Machine> Machines::find_local(const std::string& host, bool registers, Retry retry) {
  const std::string& common = context_.config.consul.node_name;
  if (!own_.applies()) return Machine{{common}, host};
  if (!registers || own_.is_alive()) {
    const std::string name = own_.name();
    if (name.empty()) return Machine{{common}, host};
    return Machine{{name, common}, context_.backend.self().address.host, false, true};
  }
  own_.claim(std::move(retry));
  return std::nullopt;
}

std::optional<Machine> Machines::find_remote(const std::string& host, bool registers, Retry retry) {
  const client::Registry& registry = context_.registry;
  Machine machine{{}, host, true};
  std::vector<const client::Record*> named = registry.nodes_at(host);
  std::erase_if(named, [](const client::Record* each) { return each->caller_name.empty(); });
  std::ranges::stable_sort(named, std::greater(), &client::Record::modified);
  for (const client::Record* each : named) machine.nodes.emplace_back(each->node);
  // A node under the address is used as long as it exists, because its checks would not move. Any
  // service can create that node, so it does not displace a named one.
  const bool has_address = registry.node(host) != nullptr;
  if (has_address) machine.nodes.push_back(host);
  if (named.empty() ? has_address : !registers) return machine;

  const std::optional<std::string> full_name = names_.find(host);
  if (!full_name) {
    names_.look_up(host, [again = std::move(retry)] { again({}); });
    return std::nullopt;
  }
  // The name servers may only be down.
  if (full_name->empty() && !named.empty()) return machine;
  std::string name = full_name->empty() ? "" : node_name_for(registry, *full_name);
  if (name.empty()) name = host;
  if (registers && name != host && std::ranges::count(machine.nodes, name) == 0) {
    name_node(name, host, *full_name, std::move(retry));
    return std::nullopt;
  }
  std::erase(machine.nodes, name);
  machine.nodes.insert(machine.nodes.begin(), name);
  return machine;
}

void Machines::name_node(const std::string& node, const std::string& host,
                         const std::string& full_name, Retry retry) {
  registry::Edit edit(context_.registry);
  edit.draft(context_.registry.layout().node_key(node)).stored["consul"] =
      Json{{"address", host}, {"caller", full_name}};
  const auto done = [this, host, again = std::move(retry)](const client::Expected<bool>& outcome) {
    if (!outcome && outcome.error().is_temporary()) return again(tl::unexpected(outcome.error()));
    if (!outcome) names_.give_up(host);
    again({});
  };
  Result<registry::Plan> plan = edit.finish();
  if (!plan) return done(tl::unexpected(client::Error{plan.error()}));
  registry::run_plan(context_.own_link, context_.registry.layout(), std::move(*plan), done);
}

}  // namespace kvorum::consul::agents
