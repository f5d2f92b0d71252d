// The handler of RAFT ARCHIVE. Runs on a client loop, and leaves all reading to the ArchiveFeed.
#pragma once

#include "command/spec.h"
#include "server/client/client_context.h"

namespace kvorum::server {

// False for a request of RAFT ARCHIVE that needs every acknowledged write.
bool may_serve_stale(command::Args args);

void serve_archiver(ClientContext& client, command::Args args);

}  // namespace kvorum::server
