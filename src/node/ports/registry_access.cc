#include "node/ports/registry_access.h"

#include <utility>

#include "base/file_text.h"
#include "node/ports/relayed_clients.h"
#include "server/client/loop_group.h"

namespace kvorum::server {

client::LocalAccess local_access(NodeServices& node, const OwnPort& port,
                                 const std::string& address, OwnLogin login) {
  const bool is_node = login.user.empty() && login.password.empty();
  const PortPolicy& policy = is_node ? port.as_node : port.as_user;
  if (login.user.empty()) login.user = "default";
  // These few clients are admitted even beyond server.max_clients.
  const auto accept = [&node, &policy, address](net::Fd socket) {
    admit_relayed(node, std::move(socket), {address, address, true}, policy);
  };
  const auto hello = [&node, login, is_node] {
    if (is_node) return client::Request{"HELLO", "3", "SETNAME", login.name};
    const std::string password = login.password.empty() && login.user == "default"
                                     ? node.settings.snapshot()->server.requirepass
                                     : std::string(meant_secret(login.password));
    return client::Request{"HELLO", "3", "AUTH", login.user, password, "SETNAME", login.name};
  };
  return {accept, hello};
}

client::LocalAccess registry_access(NodeServices& node, const std::string& name) {
  static constexpr OwnPort kRegistry({.of_node = true,
                                      .ping_syncs = true,
                                      .describes_keys = true,
                                      .consistency = Consistency::kLinearizable,
                                      .output_limit = OutputBufferLimit{}});
  const Config::Services& options = node.settings.started().services;
  return local_access(node, kRegistry, name + ":0", {name, options.user, options.password});
}

}  // namespace kvorum::server
