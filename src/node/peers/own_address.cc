#include "node/peers/own_address.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>

#include "config/value.h"
#include "net/address.h"
#include "net/fd.h"
#include "net/machine.h"

namespace kvorum::server {

namespace {

constexpr uint16_t kPeerPortAbove = 1000;  // added to server.port if raft.peer_port is not set

uint16_t client_port_of(const Config& config) {
  return config.server.port != 0 ? config.server.port : config.tls.port;
}

// The first address of server.bind; empty if that means every address.
std::string bound_host(const Config& config) {
  if (config.server.bind.empty()) return {};
  std::string_view host(config.server.bind.front());
  if (host.starts_with('-')) host.remove_prefix(1);
  const bool every = host == "*" || host == "::*" || host == "0.0.0.0" || host == "::";
  return every ? std::string() : std::string(host);
}

std::string machine_address() {
  const std::string name = net::machine_name();
  return name.empty() ? "127.0.0.1" : name;
}

std::string with_port(std::string host, uint16_t port) {
  const bool literal_v6 = std::ranges::count(host, ':') > 1 && !host.starts_with('[');
  if (literal_v6) return fmt::format("[{}]:{}", host, port);
  const size_t colon = host.rfind(':');
  const bool has_port = colon != std::string::npos && host.find(']', colon) == std::string::npos;
  return has_port ? host : fmt::format("{}:{}", host, port);
}

// Only an address of this machine can be bound.
bool is_of_this_machine(const net::SocketAddress& address) {
  const net::Fd probe(socket(address.family(), SOCK_DGRAM | SOCK_CLOEXEC, 0));
  return probe.valid() && bind(probe.get(), address.get(), address.size) == 0;
}

// The host by which raft.join names this node; empty unless there is exactly one. A name that
// begins with the machine's name counts while it does not resolve, as in a container that has just
// started.
std::string listed_host(const Config& config, uint16_t peer_port) {
  const auto first_label = [](const std::string& name) { return name.substr(0, name.find('.')); };
  std::vector<std::string> by_address;
  std::vector<std::string> by_name;
  for (const std::string& listed : listed_addresses(config)) {
    const Result<net::Address> address = net::parse_address(listed);
    if (!address || address->is_unix() || address->port != peer_port) continue;
    const auto resolved = net::resolve({address->host, 0, {}}, /*numeric=*/false);
    if (resolved && std::ranges::any_of(*resolved, is_of_this_machine)) {
      by_address.push_back(address->host);
    } else if (!resolved && first_label(address->host) == first_label(machine_address())) {
      by_name.push_back(address->host);
    }
  }
  const std::vector<std::string>& hosts = by_address.empty() ? by_name : by_address;
  return hosts.size() == 1 ? hosts.front() : std::string();
}

// The address from which this machine reaches the listed ones; empty if there is no route.
std::string routed_host(const std::vector<std::string>& listed) {
  for (const std::string& each : listed) {
    const Result<net::Address> address = net::parse_address(each);
    if (!address || address->is_unix()) continue;
    const auto resolved = net::resolve(*address, /*numeric=*/false);
    if (!resolved) continue;
    for (const net::SocketAddress& target : *resolved) {
      // Connecting a datagram socket sends nothing.
      const net::Fd probe(socket(target.family(), SOCK_DGRAM | SOCK_CLOEXEC, 0));
      if (!probe.valid() || connect(probe.get(), target.get(), target.size) != 0) continue;
      if (const auto own = net::parse_address(net::local_text(probe.get()))) return own->host;
    }
  }
  return {};
}

std::string own_host(const Config& config, uint16_t peer_port) {
  std::string host = bound_host(config);
  if (host.empty() && config.raft.advertise.empty()) {
    host = listed_host(config, peer_port);
    // With a single entry, clusters rely on the machine's name.
    const std::vector<std::string> listed = listed_addresses(config);
    if (host.empty() && listed.size() > 1) host = routed_host(listed);
  }
  return host.empty() ? machine_address() : host;
}

}  // namespace

uint16_t peer_port_of(const Config& config) {
  if (config.raft.peer_port != 0 || config.embedded) return config.raft.peer_port;
  // Nobody has prepared a firewall for a port that Redis does not open.
  if (config.redis.replaced && !wants_members(config)) return 0;
  const uint16_t clients = client_port_of(config);
  if (clients == 0 || clients > UINT16_MAX - kPeerPortAbove) return 0;
  return static_cast<uint16_t>(clients + kPeerPortAbove);
}

std::vector<std::string> listed_addresses(const Config& config) {
  std::vector<std::string> listed;
  for (std::string& word : config::split_words(config.raft.join)) {
    if (!net::parse_address(word)) word = with_port(word, peer_port_of(config));
    if (std::ranges::find(listed, word) == listed.end()) listed.push_back(std::move(word));
  }
  return listed;
}

std::string usual_client_host(const Config& config, uint16_t peer_port) {
  if (peer_port != 0 && !config.raft.advertise.empty()) {
    const auto advertised = net::parse_address(with_port(config.raft.advertise, peer_port));
    if (advertised) return advertised->host;
  }
  return own_host(config, peer_port);
}

std::string client_address_of(const Config& config, const std::string& usual_host) {
  const uint16_t port = client_port_of(config);
  if (!config.raft.advertise_client.empty()) return with_port(config.raft.advertise_client, port);
  if (port == 0) return {};
  const std::string host = announced_host(config);
  const uint16_t other_port = announced_port(config);
  return with_port(host.empty() ? usual_host : host, other_port != 0 ? other_port : port);
}

raft::Member advertised_member(const Config& config, raft::NodeId id, uint16_t peer_port) {
  raft::Member member;
  member.id = id;
  member.site = config.node.site;
  member.replica = config.raft.replica;
  const std::string host = usual_client_host(config, peer_port);
  if (peer_port != 0) {
    member.peer_address =
        with_port(config.raft.advertise.empty() ? host : config.raft.advertise, peer_port);
  }
  member.client_address = client_address_of(config, host);
  return member;
}

}  // namespace kvorum::server
