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
Json checks_of(const client::Record& record, client::ByName<std::string>& states) {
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
    add(std::string(check.id), check.name, check.notes, check.type, check.state());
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
  return check.is_probe && check.state().awaits_verdict();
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

void describe_node(const client::Record& node, Json& body) {
  client::ByName<std::string> states;
  body["Checks"] = checks_of(node, states);
  body["States"] = states;
  body["Unproven"] = unproven_checks(node);
}

uint64_t describe_instance(const client::Record& instance, const std::string& node_address,
                           Json& body) {
  client::ByName<std::string> states;
  Json& value = body["Value"] = Json::parse(instance.value);
  value["consul"]["agent"] = true;
  if (instance.has_node_address) value["host"] = node_address;
  value["checks"] = checks_of(instance, states);
  if (states.empty()) value.erase("checks");
  body["States"] = states;
  body["Unproven"] = unproven_checks(instance);
  return consul::agents::fingerprint_of(consul::text_of(value), states);
}

}  // namespace kvorum::cli::agent
