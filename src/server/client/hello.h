// HELLO: the handshake in which a client chooses its protocol, and may authenticate.
#pragma once

#include <optional>
#include <string_view>

#include "command/spec.h"
#include "resp/protocol.h"
#include "server/client/client_context.h"
#include "server/session/session.h"

namespace kvorum::server {

class Users;

void hello(ClientContext& client, command::Args args);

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
