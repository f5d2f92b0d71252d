#include "cli/watch/healthy_instances.h"

#include <utility>

namespace kvorum::cli {

std::vector<HealthyInstance> healthy_instances(const KeyValues& values, const std::string& prefix,
                                               const std::string& service) {
  std::vector<HealthyInstance> instances;
  const auto add = [&](const std::string& key, std::string field, const std::string& value,
                       bool is_member) {
    const std::string_view path = std::string_view(key).substr(prefix.size());
    const Result<client::Endpoint> endpoint = client::parse_endpoint(value);
    if (!endpoint || (endpoint->port == 0 && client::is_index(path))) return;
    const std::string default_name = client::default_instance_name(*endpoint);
    if (is_member) field = default_name;
    const Result<client::InstanceName> name = client::InstanceName::of(path, field);
    if (!name || name->service != service) return;
    if (!client::check_instance(InstanceRule::kAuto, path, field, value, *endpoint)) return;
    const std::string subject = client::subject_of(path, field);
    const auto find = [&](std::string_view leaf) -> std::optional<std::string_view> {
      const auto state = values.keys.find(prefix + client::HealthPath{subject, leaf}.text());
      if (state == values.keys.end() || state->second.type != "string") return std::nullopt;
      return state->second.text;
    };
    client::InstanceDetails details = client::InstanceDetails::of(value);
    const client::Health health = client::health_of(details.checks, find).health;
    if (health == client::Health::kWarning) {
      details.weight = details.warning_weight.value_or(details.weight);
    }
    if (health == client::Health::kCritical || details.weight == 0) return;
    instances.push_back({key, name->instance.empty() ? default_name : std::string(name->instance),
                         value, *endpoint, std::move(details), health});
  };
  const std::string start = prefix + service;
  for (auto row = values.keys.lower_bound(start); row != values.keys.end(); ++row) {
    const auto& [key, value] = *row;
    if (!key.starts_with(start)) break;
    if (value.type == "string") add(key, "", value.text, false);
    for (const auto& [field, text] : value.fields) add(key, field, text, false);
    for (const std::string& member : value.members) add(key, "", member, true);
  }
  return instances;
}

}  // namespace kvorum::cli
