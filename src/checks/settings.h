// Settings: the options of the health checks, validated. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "config/config.h"
#include "net/address.h"
#include "net/ip_network.h"

namespace kvorum::checks {

// Each running probe takes one descriptor.
inline constexpr uint32_t kProbesMax = 4096;

struct Settings {
  static bool wants_checker(const Config& config) {
    return !config.services.check_networks.empty() || config.consul.port != 0;
  }
  static Result<Settings> from(const Config::Services& options);

  // Judges the address that a connection to `address` would really reach.
  bool allows(const net::SocketAddress& address) const;

  std::vector<std::string> prefixes;
  std::vector<net::IpNetwork> networks;
  std::string ca_file;
  uint32_t probes_max = kProbesMax;
};

}  // namespace kvorum::checks
