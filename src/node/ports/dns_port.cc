#include "node/ports/dns_port.h"

#include <utility>

#include "base/file_text.h"
#include "base/logger.h"
#include "frontend/dns/service.h"
#include "node/ports/listening.h"
#include "node/ports/registry_access.h"
#include "node/ports/registry_thread.h"
#include "server/client/loop_group.h"
#include "server/topology/topology.h"

namespace kvorum::server {

uint32_t DnsPort::descriptors(const Config& config) {
  return config.dns.port == 0 ? 0 : dns::TcpClients::kConnectionsMax;
}

DnsPort::DnsPort(NodeServices& node) : node_(node), options_(node.settings.snapshot()->dns) {}

DnsPort::~DnsPort() = default;

Status DnsPort::listen(RegistryThread& thread) {
  node_.state.dns_loading.store(true);
  const std::shared_ptr<const Config> config = node_.settings.snapshot();
  Result<dns::Settings> settings = dns::Settings::from(*config);
  if (!settings) return tl::unexpected(settings.error());
  // Without the Consul port, dns.cache_bytes must bound the registry too, so DNS has its own.
  const bool shares = config->consul.port != 0 && options_.user == config->services.user &&
                      meant_secret(options_.password) == meant_secret(config->services.password);
  service_ =
      std::make_unique<dns::Service>(thread.loop(), static_cast<Backend&>(*this),
                                     std::move(*settings), shares ? &thread.registry() : nullptr);
  thread.memory().add("DNS", service_->connections());
  return listen_on("DNS", options_, *service_, "DNS at ");
}

void DnsPort::close() {
  if (service_) service_->close();
}

std::shared_ptr<const dns::Counters> DnsPort::counters() const {
  return service_->counters();
}

client::LocalAccess DnsPort::own_access(const std::string& name) {
  static constexpr OwnPort kDnsFeed(
      {.of_node = true, .describes_keys = true, .output_limit = OutputBufferLimit{}});
  return local_access(node_, kDnsFeed, "dns:0", {name, options_.user, options_.password});
}

std::string DnsPort::own_host() const {
  if (const std::shared_ptr<const Topology> topology = node_.topology()) {
    for (const Topology::Member& member : topology->members) {
      if (member.id == topology->self) return member.client.host;
    }
  }
  return "127.0.0.1";
}

bool DnsPort::fresh(Monotonic now) const {
  if (now.count() < node_.state.lease_until_ns.load()) return true;
  const Monotonic confirmed(node_.state.up_to_date_ns.load());
  return confirmed.count() != 0 &&
         now - confirmed <= std::chrono::milliseconds(options_.max_stale_ms);
}

uint32_t DnsPort::serial_offset() const {
  return node_.store.applied_state().serial_offset;
}

std::optional<uint64_t> DnsPort::revision_after(Monotonic time) const {
  if (node_.state.up_to_date_ns.load() <= time.count()) return std::nullopt;
  return node_.state.revision.load();
}

void DnsPort::end_loading(bool is_loaded) {
  node_.state.dns_cannot_load.store(!is_loaded);
  node_.state.dns_loading.store(false);
}

void DnsPort::warn(std::string_view message) {
  log_warning("{}", message);
}

}  // namespace kvorum::server
