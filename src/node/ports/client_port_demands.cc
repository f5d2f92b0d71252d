#include "node/ports/client_port_demands.h"

#include "config/client_ports.h"
#include "net/connection.h"

namespace kvorum::server {

// Nobody can listen in on loopback, so a local connection needs no encryption.
std::string_view unmet_demand(const Config& config, const net::Connection& connection) {
  if (!clients_need_tls(config) || connection.is_certified()) return {};
  if (clients_need_certificates(config)) {
    return connection.encrypted()
               ? "this node serves only clients with a certificate; present one"
               : "this node serves only clients with a certificate; set http.tls, consul.tls or "
                 "etcd.tls for this port, and present one";
  }
  if (connection.encrypted() || connection.peer_is_loopback()) return {};
  return "this node serves other machines only over TLS; set http.tls, consul.tls or etcd.tls for "
         "this port";
}

}  // namespace kvorum::server
