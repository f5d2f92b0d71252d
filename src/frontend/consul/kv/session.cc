#include "frontend/consul/kv/session.h"

#include <algorithm>

#include "base/time_text.h"
#include "client/registry/record.h"
#include "frontend/consul/json.h"
#include "frontend/consul/request.h"

namespace kvorum::consul {

namespace {

// Consul takes a small number as seconds, and others as nanoseconds.
std::optional<std::chrono::nanoseconds> lock_delay_in(const Fields& fields) {
  constexpr double kSecondsBelow = 1000;
  const Json* given = fields.find("LockDelay");
  const double number = given != nullptr && given->is_number() ? given->get<double>() : -1;
  if (number < 0 || number >= kSecondsBelow) return fields.duration("LockDelay");
  return std::chrono::seconds(static_cast<int64_t>(number));
}

Json session_fields(const Session& session) {
  Json json;
  json["Name"] = session.name;
  json["Node"] = session.node;
  json["Behavior"] = session.behavior;
  json["TTL"] = session.ttl;
  json["NodeChecks"] = session.node_checks;
  Json& checks = json["ServiceChecks"];
  for (const std::string& id : session.service_checks) {
    checks.push_back(Json::object({{"ID", id}, {"Namespace", ""}}));
  }
  return json;
}

}  // namespace

Result<Session> Session::parse(std::string_view json) {
  const Result<Json> object = parse_json(json.empty() ? "{}" : json);
  if (!object) return tl::unexpected(object.error());
  std::string error;
  const Fields fields(*object, error);
  Session session;
  session.name = fields.text("Name");
  session.node = fields.text("Node");
  session.agent = fields.text("Agent");
  session.ttl = fields.text("TTL");
  if (const std::string given = fields.text("Behavior"); !given.empty()) session.behavior = given;
  session.lock_delay = lock_delay_in(fields).value_or(session.lock_delay);
  session.node_checks = fields.texts("NodeChecks");
  for (const std::string& id : fields.texts("Checks")) session.node_checks.push_back(id);
  // In Consul, null replaces the default too.
  const auto is_absent = [&](const char* name) {
    return fields.find(name) == nullptr && !fields.is_null(name);
  };
  session.implies_agent_check =
      is_absent("NodeChecks") != is_absent("Checks") && !session.node_checks.empty();
  if (is_absent("NodeChecks") && is_absent("Checks")) {
    session.node_checks.emplace_back(client::kAgentCheck);
  }
  if (const Json* checks = fields.find("ServiceChecks")) {
    if (!checks->is_array()) fields.reject("ServiceChecks", "a list of objects with an ID");
    for (const Json& check : *checks)
      session.service_checks.push_back(Fields(check, error).text("ID"));
  }
  if (const Json* owners = fields.find("Owners"); owners != nullptr && owners->is_object()) {
    for (const auto& [id, owner] : owners->items()) {
      const Fields names(owner, error);
      session.owners[id] = {names.text("Node"), names.text("Service"), names.flag("Common")};
    }
  }
  if (!error.empty()) return fail("{}", error);
  return session;
}

Status Session::validate() const {
  if (behavior != "release" && behavior != "delete") {
    return fail("Invalid Behavior setting '{}'", behavior);
  }
  if (ttl.empty()) return ok();
  const auto time = parse_duration(ttl);
  if (!time) return fail("Session TTL '{}' invalid: write it as 30s", ttl);
  if (time->count() != 0 && (*time < std::chrono::seconds(1) || *time > std::chrono::hours(24))) {
    return fail("Invalid Session TTL '{}', must be between [1s=24h0m0s]", time->count());
  }
  return ok();
}

// Consul waits twice the TTL, and programs such as Patroni halve theirs for that reason.
int64_t Session::lease_ms() const {
  const auto time = parse_duration(ttl);
  return time ? 2 * std::chrono::ceil<std::chrono::milliseconds>(*time).count() : 0;
}

std::string Session::record() const {
  Json json = session_fields(*this);
  json["LockDelay"] = fmt::format("{}ns", lock_delay.count());
  json["Agent"] = agent;
  for (const auto& [id, owner] : owners) {
    json["Owners"][id] = {
        {"Node", owner.node}, {"Service", owner.service}, {"Common", owner.is_common}};
  }
  json["lease_ms"] = lease_ms();
  json["delay_ms"] = std::chrono::ceil<std::chrono::milliseconds>(lock_delay).count();
  return text_of(json);
}

std::string Session::reply(std::string_view id, uint64_t revision) const {
  Json json = session_fields(*this);
  json["ID"] = id;
  json["Node"] = node_name();
  json["LockDelay"] = lock_delay.count();
  json["CreateIndex"] = index_of(revision);
  json["ModifyIndex"] = index_of(revision);
  return text_of(json);
}

}  // namespace kvorum::consul
