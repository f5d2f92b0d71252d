#include "node/ports/descriptor_limits.h"

#include <algorithm>

#include "base/logger.h"
#include "checks/settings.h"
#include "node/ports/admission.h"
#include "node/ports/dns_port.h"

namespace kvorum::server {

namespace {

// An HTTP connection takes a socket and one end of a socket pair. The other end is a client.
uint32_t room_for_clients(const Config& config) {
  const uint32_t http = config.http.port == 0 ? 0 : 2 * config.http.max_connections;
  const uint32_t consul = config.consul.port == 0 ? 0 : config.consul.max_connections;
  const uint32_t etcd = config.etcd.port == 0 ? 0 : config.etcd.max_connections;
  const uint32_t others =
      http + consul + etcd + DnsPort::descriptors(config) + room_for_probes(config);
  const uint32_t room = make_room_for_clients(config.server.max_clients + others);
  return room - std::min(room, others);
}

// Limits the connections of a port to one in `share` of all descriptors.
void fit_connections(std::string_view option, uint32_t& connections, uint32_t share) {
  const uint32_t room = make_room_for_clients(share * connections) / share;
  if (room >= connections) return;
  log_warning("{} has been reduced to {}; increase 'ulimit -n' for more", option, room);
  connections = room;
}

}  // namespace

void fit_http(Config& config) {
  if (config.http.port != 0)
    fit_connections("http.max_connections", config.http.max_connections, 4);
  if (config.etcd.port != 0)
    fit_connections("etcd.max_connections", config.etcd.max_connections, 4);
  if (config.consul.port == 0) return;
  fit_connections("consul.max_connections", config.consul.max_connections, 3);
}

uint32_t room_for_probes(const Config& config) {
  if (config.services.check_networks.empty()) return 0;
  return make_room_for_clients(8 * checks::kProbesMax) / 8;
}

void fit_clients(Config& config) {
  Config::Server& server = config.server;
  const uint32_t room = room_for_clients(config);
  if (room >= server.max_clients) return;
  log_line(
      config.embedded ? LogLevel::kInfo : LogLevel::kWarning,
      "maxclients has been reduced from {} to {} to compensate for low ulimit. If you need higher "
      "maxclients increase 'ulimit -n'",
      fmt::make_format_args(server.max_clients, room));
  server.max_clients = room;
}

std::string too_many_clients(const Config& config) {
  const uint32_t room = room_for_clients(config);
  if (room >= config.server.max_clients) return {};
  return fmt::format(
      "The operating system is not able to handle the specified number of clients, try with {}",
      room);
}

}  // namespace kvorum::server
