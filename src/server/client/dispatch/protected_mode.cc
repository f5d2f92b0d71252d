#include "server/client/dispatch/protected_mode.h"

#include "net/connection.h"
#include "server/client/introspection/client_lines.h"
#include "server/session/session.h"

namespace kvorum::server {

namespace {

constexpr std::string_view kProtected =
    "DENIED kvorum is running in protected mode because protected-mode is on and no password is "
    "set. In this mode connections are only accepted from the loopback interface. To connect from "
    "other machines set a password (requirepass), or switch protected-mode off with CONFIG SET "
    "protected-mode no from a connection on this machine, or in the configuration file.";
constexpr std::string_view kOnlyUnixSocket =
    "DENIED this node serves clients only on its Unix socket, whose permissions do not protect "
    "this port. To use this port, set a password (requirepass).";

// The socket's permissions are the only protection.
bool bypasses_unix_socket(const Session& session, const Config& config) {
  const PortPolicy& port = *session.port;
  const bool is_over_tcp = (port.relays_etcd && !port.of_node) ||
                           (port.relays_http && !is_unix_socket(session.info.address));
  return is_over_tcp && config.server.port == 0 && config.tls.port == 0 &&
         !config.server.unix_socket.empty();
}

}  // namespace

std::string_view refusal_of_stranger(const Session& session, const Config& config,
                                     bool default_is_open) {
  if (!session.account->is_open()) return {};
  if (bypasses_unix_socket(session, config)) return kOnlyUnixSocket;
  return config.server.protected_mode && default_is_open && !session.connection->peer_is_loopback()
             ? kProtected
             : "";
}

}  // namespace kvorum::server
