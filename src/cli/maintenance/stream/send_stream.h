// `kvorum backup --stdout`: passes a node's checkpoint on as a stream (replica/backup_stream.h).
// Main thread only.
#pragma once

#include "cli/client_options.h"

namespace kvorum::maintenance {

// The stream only gets its end after the node has scrubbed the checkpoint. It has every write that
// was acknowledged before this call, unless no node can confirm that and `allow_stale` is set.
Status send_stream(const cli::ClientOptions& options, bool allow_stale);

}  // namespace kvorum::maintenance
