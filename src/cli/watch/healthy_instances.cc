#include "cli/watch/healthy_instances.h"

#include <utility>

namespace kvorum::cli {

// The default of consul.node_name. A watch need not have the permission to read options.
constexpr const char* kCommonNode = "kvorum";

HealthyInstances::HealthyInstances(const KeyValues& values, const std::string& prefix)
    : values_(values), reader_({prefix, InstanceRule::kAuto, kCommonNode}) {
  keep_strings(reader_.node_states_prefix());
  keep_strings(reader_.nodes_prefix());
  if (values.hides_node_states) reader_.forget_silent_nodes();
}

void HealthyInstances::keep_strings(const std::string& prefix) {
  for (auto row = values_.keys.lower_bound(prefix); row != values_.keys.end(); ++row) {
    if (!row->first.starts_with(prefix)) break;
    if (row->second.type == "string") reader_.keep(row->first, row->second.text);
  }
}

std::vector<HealthyInstance> HealthyInstances::of(const std::string& service) {
  std::vector<HealthyInstance> instances;
  const auto add = [&](const std::string& key, std::optional<std::string> element,
                       const std::string& value, bool is_member) {
    auto judged = reader_.judge({key, std::move(element)}, value, is_member);
    if (!judged || judged->service != service) return;
    client::InstanceDetails& details = judged->details;
    if (judged->health == client::Health::kWarning) {
      details.weight = details.warning_weight.value_or(details.weight);
    }
    if (judged->health == client::Health::kCritical || details.weight == 0) return;
    instances.push_back({key, value, std::move(*judged)});
  };
  for (const std::string& prefix : reader_.model().prefixes()) {
    keep_strings(fmt::format("{}{}{}/", prefix, client::kHealthFolder, service));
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
