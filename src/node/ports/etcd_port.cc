#include "node/ports/etcd_port.h"

#include <pthread.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/compartment.h"
#include "frontend/etcd/socket_link.h"
#include "node/ports/client_port_demands.h"
#include "node/ports/listening.h"
#include "node/ports/relayed_clients.h"
#include "server/client/loop_group.h"
#include "server/session/certified_users.h"
#include "server/session/etcd_links.h"
#include "server/topology/topology.h"

namespace kvorum::server {

namespace {

uint64_t leading_digits_of(std::string_view cluster) {
  constexpr size_t kHexDigits = 16;
  uint64_t number = 0;
  std::from_chars(cluster.data(), cluster.data() + std::min(cluster.size(), kHexDigits), number,
                  16);
  return number;
}

grpc::ServerOptions server_options(const NodeServices& node, const Config& config,
                                   const Certificates& certificates,
                                   const etcd::gateway::Gateway& gateway) {
  grpc::ServerOptions options;
  options.plain_http = [&gateway](grpc::Exchange& exchange) { return gateway.accept(exchange); };
  options.connections_max = config.etcd.max_connections;
  options.message_bytes_max = etcd::kMessageBytesMax;
  options.refusal = [&node](const net::Connection& connection) {
    return unmet_demand(*node.settings.snapshot(), connection);
  };
  if (!config.etcd.tls) return options;
  options.tls = [&certificates] { return certificates.for_etcd(); };
  options.certified_users = [&node](const net::Connection& connection) {
    return certified_users(connection, *node.settings.snapshot());
  };
  return options;
}

std::string scheme_of(const Config::Etcd& options) {
  return options.tls ? "https://" : "http://";
}

// The host under which clients reach the port: the first bound address that other machines can use.
std::string advertised_host(const Config::Etcd& options, const std::string& announced) {
  std::string loopback;
  for (std::string host : options.bind) {
    if (host.starts_with('-')) host.erase(0, 1);
    if (host == "0.0.0.0" || host == "::" || host == "*" || host == "::*") return announced;
    if (!net::is_loopback_host(host)) return host;
    if (loopback.empty()) loopback = host;
  }
  return loopback;
}

}  // namespace

EtcdPort::EtcdPort(NodeServices& node, const Certificates& certificates,
                   const std::atomic<bool>& serving)
    : node_(node),
      serving_(serving),
      config_(node.settings.snapshot()),
      cluster_id_(leading_digits_of(node.identity.cluster)),
      service_(loop_, *this,
               {std::chrono::milliseconds(config_->etcd.progress_interval_ms),
                std::chrono::seconds(config_->etcd.auto_compaction_s), config_->http.port != 0}),
      gateway_([this](grpc::Call& call) { return service_.accept(call); }, *this,
               own_link(Reads::kLinearizable)),
      server_(loop_, server_options(node, *config_, certificates, gateway_),
              [this](grpc::Call& call) { return service_.accept(call); }),
      memory_(node, loop_) {
  memory_.add("etcd", server_);
  loop_.host(*this);
  loop_.on_turn_end([this] {
    if (is_draining_ && server_.is_drained()) is_drained_.store(true);
    if (is_watching_.load()) node_.state.has_active_clients.store(true, std::memory_order_relaxed);
  });
  node.loops.on_applied([this] { on_applied(); });
}

Status EtcdPort::check(const Config::Etcd& options) {
  if (!options.tls && options.auth_clients != ClientCertificates::kOff) {
    return fail("etcd.auth_clients has no effect without TLS: set etcd.tls");
  }
  return ok();
}

Status EtcdPort::listen() {
  if (Status valid = check(config_->etcd); !valid) return valid;
  return listen_on("etcd", config_->etcd, server_, "etcd's API at " + scheme_of(config_->etcd));
}

void EtcdPort::start() {
  thread_ = start_thread([this] { loop_.run(); });
  pthread_setname_np(thread_.native_handle(), "etcd");
}

bool EtcdPort::drain(std::chrono::milliseconds patience) {
  const Monotonic now = node_.clock.monotonic();
  if (!drains_until_) drains_until_ = now + patience;
  must_drain_.store(true);
  loop_.waker().wake();
  return is_drained_.load() || now >= *drains_until_;
}

void EtcdPort::stop() {
  if (thread_.joinable()) {
    loop_.stop();
    thread_.join();
  }
  server_.close();
}

// A new revision only needs a turn of the loop, at whose end the feed reads it.
bool EtcdPort::drain() {
  const bool begins = must_drain_.load() && !std::exchange(is_draining_, true);
  if (begins) server_.drain();
  const int64_t woken_for = woken_for_.load();
  return std::exchange(seen_revision_, woken_for) != woken_for || begins;
}

void EtcdPort::on_applied() {
  if (!is_watching_.load()) return;
  const int64_t now = revision();
  if (woken_for_.exchange(now) != now) loop_.waker().wake();
}

std::unique_ptr<etcd::Link> EtcdPort::link_for(const etcd::Client& client, Reads reads) {
  const PortPolicy& policy = reads == Reads::kLocal ? kLocalEtcdLink : kLinearizableEtcdLink;
  const auto accept = [this, from = client.endpoints, &policy](net::Fd socket) {
    admit_relayed(node_, std::move(socket), from, policy,
                  node_.settings.snapshot()->server.max_clients);
  };
  return std::make_unique<etcd::SocketLink>(loop_, accept, client.user, client.token);
}

std::unique_ptr<etcd::Link> EtcdPort::own_link(Reads reads) {
  static constexpr PortPolicy kLinearizable = etcd_link_policy(Consistency::kLinearizable, true);
  const PortPolicy& policy = reads == Reads::kLocal ? kOwnEtcdLink : kLinearizable;
  return std::make_unique<etcd::SocketLink>(loop_, [this, &policy](net::Fd socket) {
    admit_relayed(node_, std::move(socket), {"etcd:0", "etcd:0", true}, policy);
  });
}

int64_t EtcdPort::revision() const {
  return node_.state.etcd_revision.load();
}

uint64_t EtcdPort::access_version() const {
  return node_.state.shared_version.load() + node_.settings.version();
}

bool EtcdPort::has_leader() const {
  const replica::NodeState& state = node_.state;
  const Monotonic now = node_.clock.monotonic();
  if (now.count() < state.lease_until_ns.load()) return true;
  const Monotonic confirmed(std::max(state.up_to_date_ns.load(), state.occupied_ns.load()));
  const std::chrono::milliseconds patience(1000 + 4 * config_->raft.election_timeout_ms);
  return confirmed.count() != 0 ? now - confirmed <= patience : state.leader_id.load() != 0;
}

etcd::Header EtcdPort::header(int64_t revision) const {
  return {cluster_id_, node_.identity.node.value(), revision,
          node_.state.term.load(std::memory_order_relaxed)};
}

etcd::Backend::Health EtcdPort::health() const {
  const replica::NodeState& state = node_.state;
  const std::shared_ptr<const Topology> topology = node_.topology();
  const Topology::Member* self = topology ? topology->find(topology->self) : nullptr;
  return {.leader = has_leader() ? state.leader_id.load() : 0,
          .commit_index = state.commit_index.load(),
          .applied_index = state.applied_index.load(),
          .lacks_space = state.lacks_space() && !state.read_only.load(),
          .is_damaged = state.scrub.damaged.load(),
          .is_learner = self != nullptr && !self->voter};
}

std::optional<etcd::Announcement> EtcdPort::announcement() const {
  etcd::Announcement own{node_.identity.node.value(), config_->etcd.advertise_urls};
  if (!own.urls.empty()) return own;
  const std::shared_ptr<const Topology> topology = node_.topology();
  if (topology == nullptr || node_.state.joining()) return std::nullopt;
  const Topology::Member* self = topology->find(topology->self);
  const std::string host =
      advertised_host(config_->etcd, self != nullptr ? self->client.host : "127.0.0.1");
  own.urls.push_back(scheme_of(config_->etcd) + net::Address{host, config_->etcd.port, {}}.text());
  return own;
}

}  // namespace kvorum::server
