// HELLO: the handshake in which a client chooses its protocol, and may authenticate.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "base/function_ref.h"
#include "command/spec.h"
#include "resp/protocol.h"
#include "server/client/client_context.h"
#include "server/session/session.h"

namespace kvorum::server {

class Users;

// `topology` is called if the reply has to name this node's role.
void hello(ClientContext& client, command::Args args, Users& users,
           FunctionRef<std::shared_ptr<const Topology>()> topology);

struct Credentials {
  std::string_view user;
  std::string_view password;
};
// What a HELLO with these arguments would check, if anything.
std::optional<Credentials> hello_credentials(command::Args args);

// The protocol of the replies after a HELLO with these arguments; `current` if it is refused.
resp::Protocol protocol_after_hello(const Session& session, resp::Protocol current,
                                    const Users& users, command::Args args);

}  // namespace kvorum::server
