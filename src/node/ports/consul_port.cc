#include "node/ports/consul_port.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "base/parse_number.h"
#include "frontend/consul/replies.h"
#include "frontend/consul/service.h"
#include "frontend/dns/consul_domain.h"
#include "node/certificates.h"
#include "node/ports/client_port_demands.h"
#include "node/ports/listening.h"
#include "node/ports/registry_access.h"
#include "node/ports/registry_thread.h"
#include "node/ports/relayed_clients.h"
#include "server/client/loop_group.h"
#include "server/topology/topology.h"

namespace kvorum::server {

namespace {

// As for watches. Records and sessions are strings, so the user must be able to read that type.
consul::Rights rights_of(const std::shared_ptr<const Account>& account,
                         const command::CommandTable& table, const Config& config) {
  if (account == nullptr || !account->user.enabled) return {};
  const command::acl::Patterns& readable = account->readable.as(storage::ValueType::kString).in(0);
  // The account keeps `readable` alive.
  consul::Rights rights{!account->is_open(), readable.all,
                        [account, &readable](std::string_view key) {
                          return readable.all || readable.allow(key, command::acl::kMayRead);
                        }};
  for (const command::acl::Pattern& pattern : readable.some) {
    if ((pattern.access & command::acl::kMayRead) == 0) continue;
    const LiteralPrefix start = literal_prefix(pattern.text);
    rights.areas.push_back({start.text, start.is_prefix()});
  }
  const auto keys_of = [&](std::string_view name) {
    return command::acl::keys_allowed_with(account->user, *table.find_name(name),
                                           command::acl::kMayWrite, 0);
  };
  const auto has = [](const command::acl::Patterns& keys, std::string_view key) {
    return keys.all || keys.allow(key, command::acl::kMayWrite);
  };
  const command::acl::Patterns written = keys_of("set");
  rights.may_register =
      written.all || std::ranges::any_of(written.some, [&](const auto& pattern) {
        const std::string start = literal_prefix(pattern.text).text;
        const auto overlaps = [&start](const std::string& prefix) {
          return start.starts_with(prefix) || prefix.starts_with(start);
        };
        return (pattern.access & command::acl::kMayWrite) != 0 &&
               (overlaps(config.services.prefix) || overlaps(config.consul.prefix));
      });
  rights.may_write = [has, written](std::string_view key) { return has(written, key); };
  rights.may_plan = [has, del = keys_of("del"), eval = keys_of("eval")](std::string_view key) {
    return has(del, key) && has(eval, key);
  };
  return rights;
}

}  // namespace

ConsulPort::ConsulPort(NodeServices& node, RegistryThread& thread, const Certificates& certificates)
    : node_(node),
      config_(node.settings.snapshot()),
      registry_(thread.registry().registry()),
      domain_(std::make_unique<dns::ConsulDomain>()) {
  net::HttpOptions options;
  options.connections_max = config_->consul.max_connections;
  options.describe_error = consul::describe_http_error;
  options.refusal = [&node](const net::Connection& connection) {
    return unmet_demand(*node.settings.snapshot(), connection);
  };
  options.on_reply = [this](int status) {
    ++counters_->replies.at(static_cast<size_t>(status / 100));
  };
  if (config_->consul.tls) options.tls = [&certificates] { return certificates.for_http(); };
  service_ = std::make_unique<consul::Service>(thread.loop(), thread.registry(),
                                               static_cast<Backend&>(*this), *config_,
                                               std::move(options), *counters_);
  thread.memory().add("Consul", service_->connections());
  node.serve_consul = [this](net::Socket&& socket) { service_->adopt(std::move(socket)); };
}

ConsulPort::~ConsulPort() {
  close();
}

Status ConsulPort::listen() {
  node_.state.consul_loading.store(true);
  const Config::Consul& options = config_->consul;
  return listen_on("Consul", options, *service_,
                   options.tls ? "Consul's API at https://" : "Consul's API at http://");
}

void ConsulPort::close() {
  service_->close();
}

client::LocalAccess ConsulPort::own_access() {
  return registry_access(node_, "consul");
}

void ConsulPort::accept(net::Fd socket, const net::Endpoints& client, Purpose purpose) {
  static constexpr PortPolicy kReading{
      .relays_http = true, .relays_consul = true, .consistency = Consistency::kEventual};
  static constexpr PortPolicy kWriting{
      .relays_http = true, .relays_consul = true, .consistency = Consistency::kLinearizable};
  // Machines must not fail because Redis clients have taken all places.
  const uint64_t reserve = config_->consul.max_connections / 4;
  admit_relayed(node_, std::move(socket), client,
                purpose == Purpose::kReading ? kReading : kWriting,
                node_.settings.snapshot()->server.max_clients + reserve);
}

void ConsulPort::find_rights(const std::string& user, std::function<void(consul::Rights)> done) {
  node_.loops.loop(0).post_task([this, user, then = std::move(done)](LoopServices& loop) {
    service_->post([then, rights = rights_of(loop.part<Users>().find(user), node_.table,
                                             *config_)] { then(rights); });
  });
}

uint64_t ConsulPort::users_version() const {
  const replica::NodeState& state = node_.state;
  return state.shared_version.load() + node_.settings.version() + (state.joining() ? 0 : 1);
}

uint64_t ConsulPort::changes_of_users() const {
  return node_.state.users.applied_version.load();
}

std::vector<consul::Member> ConsulPort::members() const {
  std::vector<consul::Member> members;
  const std::shared_ptr<const Topology> topology = node_.topology();
  if (topology == nullptr) return members;
  for (const Topology::Member& member : topology->members) {
    members.push_back({member.id.value(), member.client, member.id == topology->self,
                       member.id == topology->leader, member.voter, member.down, member.nearby});
  }
  return members;
}

consul::Member ConsulPort::self() const {
  for (const consul::Member& member : members()) {
    if (member.self) return member;
  }
  return {node_.identity.node.value(), {"127.0.0.1", config_->server.port, {}}, true};
}

std::string ConsulPort::agent_of() const {
  return service_->agent_of();
}

Result<std::string> ConsulPort::answer_dns(const consul::Request& request,
                                           FunctionRef<bool(const client::Record&)> may_see) {
  Result<dns::ConsulDnsOptions> options = dns::ConsulDnsOptions::decode(request.get("options"));
  if (!options) return tl::unexpected(options.error());
  options->datacenter = config_->consul.datacenter;
  options->own_host = self().address.host;
  const dns::ReplyLimit limit{request.has("tcp"),
                              parse_number<uint16_t>(request.get("bytes")).value_or(UINT16_MAX)};
  return domain_->answer(request.body, limit, registry_, *options, may_see);
}

// They came with the same release as the own keys.
bool ConsulPort::has_large_nodes() const {
  return node_.state.feature_level.load().has_own_keys();
}

bool ConsulPort::leads() const {
  return node_.state.leader.load();
}

bool ConsulPort::knows_leader() const {
  return node_.state.leader_id.load() != 0 && !is_cut_off();
}

bool ConsulPort::is_cut_off() const {
  const std::chrono::milliseconds patience(1000 + 4 * config_->raft.election_timeout_ms);
  const Monotonic occupied_at(node_.state.occupied_ns.load());
  return std::min(staleness(), node_.clock.monotonic() - occupied_at) > patience;
}

Monotonic ConsulPort::staleness() const {
  const Monotonic now = node_.clock.monotonic();
  if (now.count() < node_.state.lease_until_ns.load()) return Monotonic(0);
  return node_.state.staleness(now).value_or(now);
}

void ConsulPort::end_loading(bool is_loaded) {
  node_.state.consul_cannot_load.store(!is_loaded);
  node_.state.consul_loading.store(false);
}

void ConsulPort::warn(std::string_view message) {
  log_warning("{}", message);
}

}  // namespace kvorum::server
