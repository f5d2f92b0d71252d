// The part of Node that opens the ports for clients and accepts their connections.

#include <memory>
#include <string>
#include <utility>

#include "base/logger.h"
#include "checks/checker.h"
#include "frontend/sentinel/sentinel_port.h"
#include "node/node.h"
#include "node/ports/admission.h"
#include "node/ports/consul_port.h"
#include "node/ports/descriptor_limits.h"
#include "node/ports/dns_port.h"
#include "node/ports/etcd_port.h"
#include "node/ports/http_port.h"
#include "node/ports/registry_access.h"
#include "node/ports/registry_thread.h"

namespace kvorum::server {

uint16_t Node::port() const {
  for (const auto& listener : listeners_) {
    if (listener->port() != 0) return listener->port();
  }
  return 0;
}

Status Node::open_listeners() {
  net::ListenOptions options;
  options.backlog = static_cast<int>(config_.server.tcp_backlog);
  options.unix_mode = static_cast<mode_t>(config_.server.unix_socket_perm);
  auto open = [&](const net::Address& address) -> Status {
    const bool sentinel = !address.is_unix() && address.port == config_.sentinel.port;
    const bool tls =
        sentinel ? config_.sentinel.tls : !address.is_unix() && address.port == config_.tls.port;
    const PortPolicy* port = sentinel ? &sentinel_->policy() : &kDataPort;
    auto listener = net::Listener::open(
        control_, address,
        [this, tls, port](net::Fd socket) { accept(std::move(socket), tls, *port); },
        [](const std::string& error) { log_warning("accept: {}", error); }, options);
    if (!listener) return tl::unexpected(listener.error());
    listeners_.push_back(std::move(*listener));
    return ok();
  };
  for (const uint16_t port : {config_.server.port, config_.tls.port, config_.sentinel.port}) {
    if (port == 0) continue;
    for (std::string host : config_.server.bind) {
      bool optional = host.starts_with('-');
      if (optional) host.erase(0, 1);
      Status opened = open({host, port, {}});
      if (opened) continue;
      if (!optional) return opened;
      log_info("not listening on {}: {}", host, opened.error().message);
    }
  }
  if (!config_.server.unix_socket.empty()) {
    if (Status opened = open({{}, 0, config_.server.unix_socket}); !opened) return opened;
  }
  if (listeners_.empty() && (!config_.embedded || config_.server.port != 0)) {
    return fail(
        "there is nothing to listen on: set server.port and server.bind, or "
        "server.unix_socket");
  }
  return ok();
}

RegistryThread& Node::registry_thread() {
  if (registry_thread_) return *registry_thread_;
  registry_thread_ = std::make_unique<RegistryThread>(*services_);
  if (http_) http_->report(registry_thread_->counters());
  return *registry_thread_;
}

Status Node::open_dns() {
  if (config_.dns.port == 0) return ok();
  dns_ = std::make_unique<DnsPort>(*services_);
  Status listening = dns_->listen(registry_thread());
  if (listening && http_) http_->report(dns_->counters());
  return listening;
}

Status Node::open_consul() {
  if (config_.consul.port == 0) return ok();
  consul_ = std::make_unique<ConsulPort>(*services_, registry_thread(), certificates_);
  if (http_) http_->report(consul_->counters());
  return consul_->listen();
}

Status Node::open_etcd() {
  if (config_.etcd.port == 0) return ok();
  etcd_ = std::make_unique<EtcdPort>(*services_, certificates_, ready_);
  if (http_) http_->report(etcd_->counters());
  return etcd_->listen();
}

Status Node::open_checker() {
  if (!checks::Settings::wants_checker(config_)) return ok();
  Result<checks::Settings> settings = checks::Settings::from(config_.services);
  if (!settings) return tl::unexpected(settings.error());
  settings->probes_max = room_for_probes(config_);
  settings->counters = &registry_thread().counters()->probes;
  checks::Checker::Node node{
      registry_access(*services_, "checks"),
      [&state = services_->state] { return state.leads_term.load(); },
      [this] { return consul_ ? consul_->agent_of() : std::string(); },
      [&state = services_->state] { return state.leader_id != 0 && !state.leader; }};
  checker_ =
      std::make_unique<checks::Checker>(registry_thread().loop(), registry_thread().registry(),
                                        std::move(*settings), std::move(node));
  return ok();
}

Status Node::open_http() {
  if (config_.http.port == 0) return ok();
  http_ = std::make_unique<HttpPort>(*services_, certificates_, ready_);
  return http_->listen();
}

void Node::accept(net::Fd fd, bool tls, const PortPolicy& port) {
  if (loops_.clients().load() >= settings_.snapshot()->server.max_clients) {
    loops_.turned_away().fetch_add(1);
    // A handshake would be too much work for a client that is not served.
    if (!tls) turn_away(std::move(fd));
    return;
  }
  net::Socket socket(std::move(fd), tls ? certificates_.for_clients().get() : nullptr);
  loops_.clients().fetch_add(1);
  if (is_open_to_clients_) return loops_.accept(std::move(socket), port);
  pending_sockets_.emplace_back(std::move(socket), &port);
}

}  // namespace kvorum::server
