// LocalRequest: a request for one of the routes that the agent serves from its own registrations.
// Used by the agent's loop.
#pragma once

#include <memory>
#include <set>
#include <string>

#include "cli/agent/parts.h"
#include "frontend/consul/replier.h"

namespace kvorum::cli::agent {

class LocalRequest final : public consul::Replier,
                           public std::enable_shared_from_this<LocalRequest> {
 public:
  // Empty unless the agent serves the request.
  static std::string_view route_of(const consul::Request& request);

  LocalRequest(Parts& parts, net::HttpConnection& connection, consul::Request request);
  ~LocalRequest() override { on_answered(); }

  void serve();

 private:
  bool blocks(uint64_t /*revision*/, const std::vector<consul::Awaited>& /*awaited*/) override {
    return false;
  }
  bool waits_for(const std::vector<consul::Awaited>& awaited) override;
  void on_answered() override;

  consul::Rights rights();
  // False if the request has been refused, or will be served again.
  bool has_permissions();
  bool may_write(const std::set<std::string>& keys);
  void query();
  void describe_agent();
  void update();
  void control();
  bool lends_token(const std::string& key);
  void confirm_if_published();

  Parts& parts_;
  const std::string_view route_;
  Monotonic began_;
  const Monotonic waits_until_;
  std::set<std::string> needed_;  // the keys whose permissions it depends on
  bool is_offline_ = false;
  std::set<std::string> written_;
  std::shared_ptr<Cluster::Call> call_;
  uint64_t wait_id_ = 0;
  net::Timer timer_;
};

}  // namespace kvorum::cli::agent
