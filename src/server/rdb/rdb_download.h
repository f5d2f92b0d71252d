// The connection's side of SYNC: passes the parts of an RDB file on, then closes the connection.
// Used by the thread of the client's loop.
#pragma once

#include "server/client/client_context.h"

namespace kvorum::server {

// Replies with an error if the user may not read all keys.
void start_rdb_download(ClientContext& client);

}  // namespace kvorum::server
