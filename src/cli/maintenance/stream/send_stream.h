// `kvorum backup --stdout`: passes a node's checkpoint on as a stream (replica/backup_stream.h).
// Main thread only.
#pragma once

#include "cli/client_options.h"

namespace kvorum::maintenance {

// The stream only gets its end after the node has scrubbed the checkpoint.
Status send_stream(const cli::ClientOptions& options);

}  // namespace kvorum::maintenance
