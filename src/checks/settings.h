// Settings: the options of the health checks, validated. Any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "checks/counters.h"
#include "config/config.h"
#include "net/address.h"
#include "net/ip_network.h"

namespace kvorum::checks {

// Each running probe takes one descriptor, and a script takes two.
inline constexpr uint32_t kProbesMax = 4096;

struct Settings {
  static bool wants_checker(const Config& config) {
    return !config.services.check_networks.empty() || config.consul.port != 0;
  }
  static Result<Settings> from(const Config::Services& options);
  // Allows every network. Without `ca_file`, the system's certificate authorities count.
  static Result<Settings> unrestricted(std::string ca_file = {});

  // Judges the address that a connection to `address` would really reach.
  bool allows(const net::SocketAddress& address) const;

  std::vector<net::IpNetwork> networks;
  std::string ca_file;
  uint32_t probes_max = kProbesMax;
  // The program and arguments for each name of a script. Only an agent has any. It is read whenever
  // a script starts, so the thread of the Schedule may replace it at any time.
  std::map<std::string, std::vector<std::string>> scripts;
  Counters* counters = nullptr;  // optional; it outlives the Schedule
};

}  // namespace kvorum::checks
