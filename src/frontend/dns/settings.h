// Settings: the options of the DNS port, checked and converted to wire format.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/registry/layout.h"
#include "config/config.h"
#include "net/address.h"
#include "net/ip_network.h"

namespace kvorum::dns {

class TsigKey;

struct RateLimit {
  // From dns.rate_limit and dns.trusted_networks.
  static Result<RateLimit> from(uint32_t answers_per_second, std::vector<std::string> trusted);
  bool applies_to(const net::SocketAddress& peer) const;

  uint32_t answers_per_second = 0;  // 0: none
  std::vector<net::IpNetwork> trusted_networks;
};

struct Settings {
  struct Place {
    bool is_service = false;
    std::string_view path;  // the key without its prefix
  };

  // An entry of dns.update_names.
  struct Grant {
    std::optional<std::string> head;  // the labels before its `*`, if it has one
    std::string tail;
    std::optional<uint16_t> type;
  };

  static Result<Settings> from(const Config& config);
  bool is_secondary(const net::SocketAddress& peer) const;
  bool may_update(std::string_view name, uint16_t type) const;
  // The longest prefix decides. Nothing if the key has none.
  std::optional<Place> place_of(std::string_view key) const;
  // Of all keys that DNS serves. Those with records come last.
  std::vector<std::string> patterns() const;

  Config::Dns options;
  std::vector<std::string> service_prefixes;  // the configured one first
  client::RegistryLayout layout;
  std::optional<std::string> consul_datacenter;  // if the Consul port is on
  bool is_in_consuls_domain = false;             // dns.domain, and that port is on
  std::string domain;
  std::string nameserver;
  std::string default_soa;
  std::vector<std::string> zones;  // including the domain
  RateLimit rate_limit;
  std::vector<net::SocketAddress> secondaries;
  std::shared_ptr<const TsigKey> key;         // may be null
  std::shared_ptr<const TsigKey> update_key;  // may be null, or the same
  std::vector<Grant> grants;
};

// Another DNS server, whose port may be left out. `numeric` is as in net::resolve().
Result<std::vector<net::SocketAddress>> resolve_server(const std::string& text, bool numeric);
// The 4 or 16 bytes of the IP address.
std::string_view ip_of(const net::SocketAddress& address);
std::string ip_text(const net::SocketAddress& address);

}  // namespace kvorum::dns
