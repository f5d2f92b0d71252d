// Update: turns one request that changes the registry into a plan. It has what the routes of the
// agent share with those of the catalog. No I/O.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "frontend/consul/registry/updates.h"

namespace kvorum::consul::registry {

struct Instruction {
  const Caller& caller;
  const Request& request;
  std::string_view argument;
  const Json& body;
  const AgentRules& rules;
};

struct UpdateRow {
  std::string_view path;
  tl::expected<Plan, Refusal> (*plan)(const Instruction&);
  bool has_body = false;
};

std::span<const UpdateRow> agent_update_rows();
std::span<const UpdateRow> catalog_update_rows();

class Update {
 public:
  explicit Update(const Instruction& instruction);

  tl::expected<Plan, Refusal> finish();

 protected:
  bool is_refused() const { return !refusal_.message.empty(); }
  void refuse(int status, std::string message) {
    if (!is_refused()) refusal_ = {status, std::move(message)};
  }
  std::vector<const Record*> find(const Node* node, RecordsById Node::*list, std::string_view id);
  std::vector<const Record*> replaceable(const Node* node, RecordsById Node::*list,
                                         std::string_view id) const;
  Draft& draft_of(const Record& record);
  Draft& put_service(const ServiceDefinition& service, std::string_view node, std::string_view host,
                     const Record* moved = nullptr);
  void put_check(Draft& owner, std::string_view node, CheckDefinition check);
  void attach_check(std::string_view own_node, CheckDefinition check);
  void remove_service(const Node* node, std::string_view id);
  void remove_check(const Node* node, std::string_view id);
  void set_maintenance(const Record& record, const std::optional<std::string>& reason);

  const Caller& caller_;
  const client::Registry& registry_ = caller_.registry;
  const client::RegistryLayout& layout_ = registry_.layout();
  const Config& config_ = caller_.config;
  const Request& request_;
  const std::string_view argument_;
  Refusal refusal_;
  const Fields body_;
  Definitions definitions_{refusal_.message, !config_.services.check_networks.empty(),
                           caller_.machine.is_remote ? std::string_view(caller_.machine.host) : ""};
  Edit edit_{registry_};
  std::optional<client::Request> renewal_;
  bool has_new_output_ = false;
};

}  // namespace kvorum::consul::registry
