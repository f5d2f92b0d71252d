// Definitions: translates the bodies of registrations to the JSON of the registry's keys
// (docs/reference/consul.md). No I/O; any thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "frontend/consul/json.h"
#include "frontend/consul/request.h"

namespace kvorum::consul::registry {

inline constexpr size_t kDefinitionBytesMax = 512 << 10;

// A parameter without a value is true, and a missing one is false. Nothing if it is invalid.
std::optional<bool> flag_of(const Request& request, std::string_view name);

struct CheckDefinition {
  std::string id;
  std::string service_id;
  std::string state;  // its first state
  Json::object_t stored;
};

struct ServiceDefinition {
  std::string name;
  std::string id;
  std::string address;
  Json::object_t stored;  // without the host and the checks
};

// What `kvorum agent` allows beyond a member.
struct AgentRules {
  // Gets the id of each alias check. Without it, they are refused.
  std::function<void(const std::string& id)> on_alias{};
  // The body comes from a configuration file, which Consul would start with. So a check that kvorum
  // cannot run is critical instead of refused, and the checks of a node may come as one list.
  bool is_file = false;
  // Gives the name under which the script of a check is stored. Without it, scripts are refused.
  // Never set it for a request.
  std::function<std::string(std::vector<std::string> argv)> name_script{};
  // With `is_file`: gets each check that cannot run.
  std::function<void(const std::string& id, const std::string& why)> on_obstacle{};
};

inline constexpr std::string_view kAliasType = "alias";

// The first mistake sets `error` to the body of a reply with status 400.
class Definitions {
 public:
  // `localhost`, unless it is empty, replaces loopback in the targets of checks.
  Definitions(std::string& error, bool allows_probes, std::string_view localhost)
      : error_(error), allows_probes_(allows_probes), localhost_(localhost) {}

  ServiceDefinition agent_service(const Fields& body);
  std::vector<CheckDefinition> checks_of(const ServiceDefinition& service, const Fields& body);
  CheckDefinition agent_check(const Fields& body);
  ServiceDefinition catalog_service(const Fields& service);
  std::vector<CheckDefinition> catalog_checks(const Fields& body);
  Json::object_t catalog_node(const Fields& body);
  // Reads a field that becomes part of a key.
  std::string name_in(const Fields& fields, std::string_view field, std::string otherwise = {});

  // Whether Consul would refuse the body too. Otherwise the error is about a limit of kvorum.
  bool is_wrong_for_consul() const { return is_wrong_for_consul_; }

  AgentRules rules;

 private:
  void reject(std::string_view why);
  void reject_as_consul(std::string_view why);
  void cannot_run(std::string_view why);
  ServiceDefinition service(const Fields& fields, std::string_view name_field);
  void refuse_mesh(const Fields& fields);
  Json strings_in(const Fields& fields, std::string_view field);
  Json tagged_addresses_in(const Fields& fields);
  std::vector<const Json*> check_objects(const Fields& body);
  CheckDefinition any_check(const Fields& fields, const std::string& id, std::string name);
  void read_kind(const Fields& fields, CheckDefinition& check);
  void read_alias(const Fields& fields, CheckDefinition& check);
  void read_probe(const Fields& fields, CheckDefinition& check);
  void read_http(const Fields& fields, Json::object_t& stored);
  void read_target(const Fields& fields, Json::object_t& stored);
  void read_script(const Fields& fields, Json::object_t& stored);
  std::string target_of(std::string target) const;

  std::string& error_;
  const bool allows_probes_;
  const std::string_view localhost_;
  bool is_wrong_for_consul_ = false;
  std::string obstacle_;  // why the current check cannot run
};

}  // namespace kvorum::consul::registry
