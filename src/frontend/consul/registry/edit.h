// Edit: collects the changes of one request, and turns them into commands. No I/O.
// The commands depend on the registry, so they come with the values that the keys must still have.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/login_link.h"
#include "frontend/consul/registry/definitions.h"
#include "frontend/consul/registry/model.h"

namespace kvorum::consul::registry {

struct Plan {
  ByName<std::string> expected;  // an empty value: the key must not exist
  std::vector<client::Request> commands;
  // Comes first. If this RENEW returns 1, the commands only run with `outlasts_renewal`.
  std::optional<client::Request> renewal;
  bool outlasts_renewal = false;
  // RENEW key value milliseconds, for each TTL check that is registered again without a change.
  // These are left out if the user may not run them.
  std::vector<client::Request> restarts{};
  std::string registered{};  // the key of the instance, for /v1/agent/service/register
};

// The next value of an instance or a node.
struct Draft {
  const Record* origin = nullptr;  // its checks keep their states; it may have another key
  Json::object_t stored;           // without the checks
  ByName<CheckDefinition> checks;  // those taken from the origin have no first state
  bool ends_maintenance = false;
  // It only loses a check to another service. If it cannot be written, it stays as it is.
  bool is_bystander = false;
};

class Edit {
 public:
  explicit Edit(const client::Registry& registry) : registry_(registry) {}

  // A new draft is a copy of the key, or else of `moved`.
  Draft& draft(std::string_view key, const Record* moved = nullptr);
  bool has_draft(std::string_view key) const { return drafts_.contains(key); }
  void note_registration(std::string key) { plan_.registered = std::move(key); }
  void remove(const Record& record);
  bool removes(const Record& record) const { return removed_.contains(&record); }
  // These fail if the record has changed, so that they leave no state without its instance.
  void set_state(const Record& record, std::string_view leaf, std::string value, uint64_t ttl_ms);
  void remove_state(const Record& record, std::string_view leaf);
  void set(std::string key, std::string value, uint64_t ttl_ms = 0);

  // The error is the body of a reply with status 400.
  Result<Plan> finish();

 private:
  void expect(const Record& record);
  Status write_value(const std::string& key, const Draft& draft);
  void write_states(const std::string& key, const Draft& draft);

  const client::Registry& registry_;
  ByName<Draft> drafts_;
  std::set<const Record*> removed_;
  Plan plan_;
};

}  // namespace kvorum::consul::registry
