#include "frontend/dns/settings.h"

#include <netinet/in.h>

#include <algorithm>

#include "base/file_text.h"
#include "client/event.h"
#include "client/instance.h"
#include "frontend/dns/consul_domain.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/records.h"
#include "frontend/dns/tsig.h"

namespace kvorum::dns {

namespace {

constexpr uint32_t kRefreshSeconds = 60;
constexpr uint32_t kRetrySeconds = 5;
constexpr uint32_t kExpireSeconds = 86'400;

std::optional<Settings::Grant> parse_grant(std::string_view text) {
  const size_t slash = text.rfind('/');
  const std::string name = wire_name(text.substr(0, slash));
  Settings::Grant grant{std::nullopt, name, std::nullopt};
  if (slash != std::string_view::npos) grant.type = type_named(text.substr(slash + 1));
  if (name.empty() || (slash != std::string_view::npos && !grant.type)) return std::nullopt;
  for (std::string_view rest = name; !rest.empty(); rest = parent_of(rest)) {
    if (!rest.starts_with("\1*")) continue;
    grant.head = name.substr(0, name.size() - rest.size());
    grant.tail = parent_of(rest);
  }
  if (std::ranges::count(text, '*') != (grant.head ? 1 : 0)) return std::nullopt;
  return grant;
}

Status read_keys_and_grants(const Config::Dns& options, Settings& settings) {
  for (const std::string& text : options.update_names) {
    const std::optional<Settings::Grant> grant = parse_grant(text);
    if (!grant) {
      return fail("dns.update_names: write '{}' as name or name/type, where one label may be *",
                  text);
    }
    settings.grants.push_back(*grant);
  }
  const std::string transfers(meant_secret(options.tsig_key));
  const std::string updates(meant_secret(options.update_key));
  if (!options.tsig_key.empty()) {
    const auto key = TsigKey::parse("dns.tsig_key", transfers);
    if (!key) return tl::unexpected(key.error());
    settings.key = *key;
  }
  if (!options.update_key.empty()) {
    const auto key = TsigKey::parse("dns.update_key", updates);
    if (!key) return tl::unexpected(key.error());
    settings.update_key = settings.key && settings.key->equals(**key) ? settings.key : *key;
  }
  return ok();
}

}  // namespace

// By default, the addresses that the internet does not route: a reply to them reaches no stranger.
// An operator who has tightened the limit gets no exceptions without asking for them.
Result<RateLimit> RateLimit::from(uint32_t answers_per_second, std::vector<std::string> trusted) {
  if (trusted.empty() && answers_per_second >= Config::Dns().rate_limit) {
    trusted = {"127.0.0.0/8",    "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10",
               "169.254.0.0/16", "::1",        "fc00::/7",      "fe80::/10"};
  }
  RateLimit limit{answers_per_second, {}};
  for (const std::string& text : trusted) {
    const Result<net::IpNetwork> network = net::IpNetwork::parse(text);
    if (!network) return fail("dns.trusted_networks: {}", network.error().message);
    limit.trusted_networks.push_back(*network);
  }
  return limit;
}

bool RateLimit::applies_to(const net::SocketAddress& peer) const {
  const auto has_peer = [&](const net::IpNetwork& network) { return network.contains(peer.get()); };
  return answers_per_second != 0 && std::ranges::none_of(trusted_networks, has_peer);
}

Result<Settings> Settings::from(const Config& config) {
  Settings settings;
  settings.options = config.dns;
  settings.options.cache_bytes = dns_bytes_of(config);
  settings.service_prefixes = client::registry_prefixes(config.services.prefix);
  settings.layout = {config.services.prefix, config.services.instances, config.consul.node_name,
                     config.server.port};
  settings.domain = wire_name(config.dns.domain);
  if (settings.domain.empty()) return fail("dns.domain must be a domain name");
  if (config.consul.port != 0) {
    settings.consul_datacenter = config.consul.datacenter;
    settings.is_in_consuls_domain =
        is_at_or_below(settings.domain, wire_name(ConsulDnsOptions().domain));
  }
  settings.nameserver = wire_name(config.dns.nameserver);
  if (settings.nameserver.empty()) return fail("dns.nameserver must be a domain name");
  settings.default_soa = settings.nameserver + wire_name("nobody.invalid");
  for (uint32_t number :
       {0U, kRefreshSeconds, kRetrySeconds, kExpireSeconds, config.dns.negative_ttl_s}) {
    settings.default_soa += wire_u32(number);
  }
  settings.zones = {settings.domain};
  for (const std::string& zone : config.dns.zones) {
    settings.zones.push_back(wire_name(zone));
    if (settings.zones.back().empty()) return fail("dns.zones: '{}' is not a domain name", zone);
  }
  for (const std::string& text : config.dns.secondaries) {
    const auto resolved = resolve_server(text, true);
    if (!resolved) return fail("dns.secondaries: write '{}' as ip or ip:port", text);
    settings.secondaries.push_back(resolved->front());
  }
  const auto limit = RateLimit::from(config.dns.rate_limit, config.dns.trusted_networks);
  if (!limit) return tl::unexpected(limit.error());
  settings.rate_limit = *limit;
  if (Status s = read_keys_and_grants(config.dns, settings); !s) return tl::unexpected(s.error());
  return settings;
}

bool Settings::may_update(std::string_view name, uint16_t type) const {
  const auto allows = [&](const Grant& grant) {
    if (grant.type && *grant.type != type) return false;
    if (!grant.head) return name == grant.tail;
    return name.size() > grant.head->size() + grant.tail.size() && name.starts_with(*grant.head) &&
           is_at_or_below(name, grant.tail);
  };
  return grants.empty() || std::ranges::any_of(grants, allows);
}

std::optional<Settings::Place> Settings::place_of(std::string_view name) const {
  std::optional<Place> place;
  const auto consider = [&](const std::string& prefix, bool is_service) {
    if (!name.starts_with(prefix)) return;
    const std::string_view path = name.substr(prefix.size());
    if (!place || path.size() < place->path.size()) place = Place{is_service, path};
  };
  for (const std::string& prefix : service_prefixes) consider(prefix, true);
  consider(options.record_prefix, false);
  return place;
}

std::vector<std::string> Settings::patterns() const {
  std::vector<std::string> all;
  for (const std::string& prefix : service_prefixes) all.push_back(client::prefix_pattern(prefix));
  all.push_back(client::prefix_pattern(options.record_prefix));
  return all;
}

bool Settings::is_secondary(const net::SocketAddress& peer) const {
  return std::ranges::find(secondaries, ip_of(peer), ip_of) != secondaries.end();
}

Result<std::vector<net::SocketAddress>> resolve_server(const std::string& text, bool numeric) {
  constexpr uint16_t kPort = 53;
  const net::Address address = net::parse_address(text).value_or(net::Address{text, kPort, {}});
  if (address.is_unix()) return fail("it is a path");
  return net::resolve(address, numeric);
}

std::string ip_text(const net::SocketAddress& address) {
  return std::string(net::without_port(address.text()));
}

std::string_view ip_of(const net::SocketAddress& address) {
  const std::string_view bytes = view_of(&address.storage, sizeof address.storage);
  return address.family() == AF_INET
             ? bytes.substr(offsetof(sockaddr_in, sin_addr), sizeof(in_addr))
             : bytes.substr(offsetof(sockaddr_in6, sin6_addr), sizeof(in6_addr));
}

}  // namespace kvorum::dns
