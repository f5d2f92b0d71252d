// ConsulPort: connects src/frontend/consul to this node. The control loop calls its public
// functions, and the registry's thread calls the others.
#pragma once

#include <memory>

#include "config/config.h"
#include "frontend/consul/backend.h"
#include "frontend/consul/counters.h"

namespace kvorum::client {
class Registry;
}
namespace kvorum::consul {
class Service;
}
namespace kvorum::dns {
class ConsulDomain;
}

namespace kvorum::server {

class Certificates;
class RegistryThread;
struct NodeServices;

class ConsulPort final : private consul::Backend {
 public:
  ConsulPort(NodeServices& node, RegistryThread& thread, const Certificates& certificates);
  ~ConsulPort() override;

  Status listen();
  std::shared_ptr<const consul::Counters> counters() const { return counters_; }
  // After the thread has stopped.
  void close();
  // For the registry's thread. See consul::Service::agent_of().
  std::string agent_of() const;

 private:
  client::LocalAccess own_access() override;
  void accept(net::Fd socket, const net::Endpoints& client, Purpose purpose) override;
  void find_rights(const std::string& user, std::function<void(consul::Rights)> done) override;
  uint64_t users_version() const override;
  uint64_t changes_of_users() const override;
  std::vector<consul::Member> members() const override;
  consul::Member self() const override;
  Result<std::string> answer_dns(const consul::Request& request,
                                 FunctionRef<bool(const client::Record&)> may_see) override;
  bool has_large_nodes() const override;
  bool leads() const override;
  bool knows_leader() const override;
  bool is_cut_off() const override;
  Monotonic staleness() const override;
  void end_loading(bool is_loaded) override;
  void warn(std::string_view message) override;

  NodeServices& node_;
  const std::shared_ptr<const Config> config_;
  const std::shared_ptr<consul::Counters> counters_ = std::make_shared<consul::Counters>();
  const client::Registry& registry_;
  const std::unique_ptr<dns::ConsulDomain> domain_;
  std::unique_ptr<consul::Service> service_;
};

}  // namespace kvorum::server
