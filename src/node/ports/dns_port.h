// DnsPort: connects src/frontend/dns to this node. The control loop calls its public functions, and
// the registry's thread calls the others.
#pragma once

#include <cstdint>
#include <memory>

#include "base/result.h"
#include "config/config.h"
#include "frontend/dns/backend.h"

namespace kvorum::dns {
class Service;
struct Counters;
}  // namespace kvorum::dns

namespace kvorum::server {

class RegistryThread;
struct NodeServices;

class DnsPort final : private dns::Backend {
 public:
  // The number of file descriptors to set aside for this port.
  static uint32_t descriptors(const Config& config);

  explicit DnsPort(NodeServices& node);
  ~DnsPort() override;

  Status listen(RegistryThread& thread);
  // After the thread has stopped.
  void close();
  // After listen().
  std::shared_ptr<const dns::Counters> counters() const;

 private:
  client::LocalAccess own_access(const std::string& name) override;
  std::string own_host() const override;
  bool fresh(Monotonic now) const override;
  uint32_t serial_offset() const override;
  std::optional<uint64_t> revision_after(Monotonic time) const override;
  void end_loading(bool is_loaded) override;
  void warn(std::string_view message) override;

  NodeServices& node_;
  const Config::Dns options_;
  std::unique_ptr<dns::Service> service_;
};

}  // namespace kvorum::server
