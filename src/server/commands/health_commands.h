// RAFT MEMBERS and RAFT HEALTH: what an examination of the cluster has found. Call these on the
// thread of the client's loop.
#pragma once

#include "server/client/client_context.h"

namespace kvorum::server {

void show_members(ClientContext& client, command::Args args);
void show_health(ClientContext& client, command::Args args);

}  // namespace kvorum::server
