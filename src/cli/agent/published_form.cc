#include "cli/agent/published_form.h"

#include <algorithm>

#include "frontend/consul/agents/protocol.h"
#include "frontend/consul/registry/renderer.h"

namespace kvorum::cli::agent {

namespace {

using consul::Json;

// The text as the member will read it from JSON.
std::string as_sent(std::string_view text) {
  return Json::parse(consul::text_of(Json(text))).get<std::string>();
}

// Maintenance is a check too, as in Consul. So the key for maintenance is left to operators.
Json checks_of(const client::Record& record, const Outputs& outputs,
               client::ByName<std::string>& states) {
  // Leaves room for the replacement of a character that was cut.
  constexpr size_t kOutputBytes = client::kOutputBytesMax - 4;
  constexpr size_t kReasonBytes = 1024;
  client::ByName<Json> checks;
  const auto add = [&](const std::string& id, std::string_view name, std::string_view notes,
                       std::string_view type, const client::CheckState& state) {
    Json& check = checks[id] = {{"id", id}, {"external", true}, {"initial", "critical"}};
    check["type"] = type;
    if (!name.empty()) check["name"] = name;
    if (!notes.empty()) check["notes"] = as_sent(notes);
    const std::string output = as_sent(as_sent(state.output).substr(0, kOutputBytes));
    states[id] = client::CheckState{state.health, output}.text();
  };
  for (const client::RecordCheck& check : record.checks) {
    const auto output = outputs.find(check.id);
    add(std::string(check.id), check.name, check.notes, check.type,
        {check.state().health, output == outputs.end() ? "" : std::string_view(output->second)});
  }
  if (record.maintenance != nullptr) {
    using namespace consul::registry;
    add(record.is_node() ? std::string(kNodeMaintenance)
                         : std::string(kServiceMaintenance).append(record.id),
        record.is_node() ? "Node Maintenance Mode" : "Service Maintenance Mode",
        std::string_view(record.maintenance->value).substr(0, kReasonBytes), "maintenance",
        {client::Health::kCritical});
  }
  Json list = Json::array();
  for (auto& [id, check] : checks) list.push_back(std::move(check));
  return list;
}

bool is_unproven(const client::RecordCheck& check) {
  return is_run_by_agent(check) && check.state().awaits_verdict();
}

Json unproven_checks(const client::Record& record) {
  Json ids = Json::array();
  for (const client::RecordCheck& check : record.checks) {
    if (is_unproven(check)) ids.push_back(check.id);
  }
  return ids;
}

}  // namespace

bool has_proven_failure(const client::Record& record) {
  return record.maintenance != nullptr ||
         std::ranges::any_of(record.checks, [](const client::RecordCheck& check) {
           return check.state().health == client::Health::kCritical && !is_unproven(check);
         });
}

bool is_run_by_agent(const client::RecordCheck& check) {
  return check.is_probe || check.type == consul::registry::kAliasType;
}

void describe_node(const client::Record& node, const Outputs& outputs, Json& body) {
  client::ByName<std::string> states;
  body["Checks"] = checks_of(node, outputs, states);
  body["States"] = states;
  body["Unproven"] = unproven_checks(node);
}

uint64_t describe_instance(const client::Record& instance, const Outputs& outputs,
                           const std::string& node_address, const Json& tags, Json& body) {
  client::ByName<std::string> states;
  Json& value = body["Value"] = Json::parse(instance.value);
  value["consul"]["agent"] = true;
  if (instance.has_node_address) value["host"] = node_address;
  if (!tags.is_null()) consul::agents::set_tags(value.get_ref<Json::object_t&>(), tags);
  value["checks"] = checks_of(instance, outputs, states);
  if (states.empty()) value.erase("checks");
  body["States"] = states;
  body["Unproven"] = unproven_checks(instance);
  return consul::agents::fingerprint_of(consul::text_of(value), states);
}

bool fits_node(const consul::registry::Plan& plan, LocalKeys& keys, size_t other_bytes) {
  constexpr size_t kSpareBytes = 2560;
  const std::string key = keys.node_key();
  const client::Record* before = keys.registry().string_at(key);
  return std::ranges::none_of(plan.commands, [&](const client::Request& command) {
    if (command[0] != "SET" || command[1] != key) return false;
    if (before != nullptr && command[2].size() <= before->value.size()) return false;
    const auto node = client::Record::parse(keys.registry().layout(),
                                            {key, LocalKeys::kPrefix.size(), command[2]});
    Json body;
    if (node != nullptr) describe_node(*node, {}, body);
    const size_t bytes = std::max(consul::text_of(body["Checks"]).size(), command[2].size());
    return bytes + other_bytes + kSpareBytes > client::kNodeBytesMax;
  });
}

}  // namespace kvorum::cli::agent
