#include "node/ports/registry_access.h"

#include <utility>

#include "base/file_text.h"
#include "node/ports/relayed_clients.h"
#include "server/client/loop_group.h"

namespace kvorum::server {

client::LocalAccess registry_access(NodeServices& node, const std::string& name) {
  static constexpr PortPolicy kRegistry{.of_node = true,
                                        .ping_syncs = true,
                                        .describes_keys = true,
                                        .consistency = Consistency::kLinearizable,
                                        .output_limit = OutputBufferLimit{}};
  // These few clients are admitted even beyond server.max_clients.
  const auto accept = [&node, address = name + ":0"](net::Fd socket) {
    admit_relayed(node, std::move(socket), {address, address, true}, kRegistry);
  };
  const auto hello = [&node, name] {
    const std::shared_ptr<const Config> config = node.settings.snapshot();
    const Config::Services& options = config->services;
    const std::string password = options.password.empty() && options.user == "default"
                                     ? config->server.requirepass
                                     : std::string(meant_secret(options.password));
    return client::Request{"HELLO", "3", "AUTH", options.user, password, "SETNAME", name};
  };
  return {accept, hello};
}

}  // namespace kvorum::server
