// Settings: the options of the DNS port, checked and converted to wire format.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"
#include "net/address.h"

namespace kvorum::dns {

struct Settings {
  static Result<Settings> from(const Config& config);
  bool is_secondary(const net::SocketAddress& peer) const;

  Config::Dns options;
  std::string service_prefix;
  std::string domain;
  std::string nameserver;
  std::string default_soa;
  std::vector<std::string> zones;  // including the domain
  std::vector<net::SocketAddress> secondaries;
};

// The 4 or 16 bytes of the IP address.
std::string_view ip_of(const net::SocketAddress& address);

}  // namespace kvorum::dns
