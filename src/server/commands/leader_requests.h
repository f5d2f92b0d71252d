// A client's request to the leader, such as RAFT REMOVE. It names the users version under which it
// was checked. If the leader has a newer one, the request is checked again here and then repeated.
#pragma once

#include "command/spec.h"
#include "replica/members/administration.h"
#include "server/client/client_context.h"

namespace kvorum::server {

// `args` are the client's command. `done` is called on any thread.
void ask_leader(ClientContext& client, command::Args args, replica::AdminRequest request,
                replica::AdminDone done);

}  // namespace kvorum::server
