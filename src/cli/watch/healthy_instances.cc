#include "cli/watch/healthy_instances.h"

#include <utility>

namespace kvorum::cli {

HealthyInstances::HealthyInstances(const KeyValues& values, const std::string& prefix)
    : values_(values), reader_({prefix, InstanceRule::kAuto, values.common_node}) {
  keep_strings(reader_.node_states_prefix());
  keep_strings(reader_.nodes_prefix());
}

std::vector<std::string> HealthyInstances::prefixes_for(const std::string& service,
                                                        const std::string& prefix) {
  const client::RegistryReader reader({prefix});
  std::vector<std::string> all{reader.nodes_prefix(), reader.node_states_prefix()};
  for (const std::string& each : reader.model().prefixes()) {
    all.push_back(each + service);
    all.push_back(each + client::HealthPath{service, ""}.text());
  }
  return all;
}

void HealthyInstances::keep_strings(const std::string& prefix) {
  for (auto row = values_.keys.lower_bound(prefix); row != values_.keys.end(); ++row) {
    if (!row->first.starts_with(prefix)) break;
    if (row->second.type == "string") reader_.keep(row->first, row->second.text);
  }
}

std::vector<HealthyInstance> HealthyInstances::of(const std::string& service) {
  std::vector<HealthyInstance> instances;
  for (HealthyInstance& instance : all_of(service)) {
    client::InstanceDetails& details = instance.judged.details;
    if (instance.judged.health == client::Health::kWarning) {
      details.weight = details.warning_weight.value_or(details.weight);
    }
    if (instance.judged.health == client::Health::kCritical || details.weight == 0) continue;
    instances.push_back(std::move(instance));
  }
  return instances;
}

std::set<std::string> HealthyInstances::unseen_names(const std::string& service) {
  const client::RegistryLayout& layout = reader_.model().layout();
  std::set<std::string> names;
  for (const HealthyInstance& instance : all_of(service)) {
    for (const std::string& prefix : reader_.model().prefixes()) {
      const std::string states = prefix + client::HealthPath{service, ""}.text();
      if (instance.key.starts_with(prefix) && !values_.has_under(states)) names.insert(states);
    }
    if (instance.judged.node.empty()) continue;
    const std::string node = layout.node_key(instance.judged.node);
    const std::string states = client::state_key(node, layout.prefix.size(), "");
    if (!values_.keys.contains(node)) names.insert(node);
    if (!values_.has_under(states)) names.insert(states + std::string(client::kAgentCheck));
  }
  return names;
}

std::vector<HealthyInstance> HealthyInstances::all_of(const std::string& service) {
  std::vector<HealthyInstance> instances;
  const auto add = [&](const std::string& key, std::optional<std::string> element,
                       const std::string& value, bool is_member) {
    auto judged = reader_.judge({key, std::move(element)}, value, is_member);
    if (judged && judged->service == service) instances.push_back({key, value, std::move(*judged)});
  };
  for (const std::string& prefix : reader_.model().prefixes()) {
    keep_strings(fmt::format("{}{}{}/", prefix, kHealthFolder, service));
    const std::string start = prefix + service;
    for (auto row = values_.keys.lower_bound(start); row != values_.keys.end(); ++row) {
      const auto& [key, value] = *row;
      if (!key.starts_with(start)) break;
      if (value.type == "string") add(key, std::nullopt, value.text, false);
      for (const auto& [field, text] : value.fields) add(key, field, text, false);
      for (const std::string& member : value.members) add(key, member, member, true);
    }
  }
  return instances;
}

}  // namespace kvorum::cli
