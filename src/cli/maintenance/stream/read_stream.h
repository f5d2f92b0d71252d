// `kvorum restore` and `kvorum check` of a stream (replica/backup_stream.h). A path of "-" means
// standard input. Main thread only.
#pragma once

#include <string>

#include "config/config.h"
#include "node/recovery/new_cluster.h"

namespace kvorum::maintenance {

// Whether this is standard input, a file or a pipe.
bool names_stream(const std::string& path);

// Like server::restore_backup().
Result<std::string> restore_stream(const std::string& path, const Config& config,
                                   server::RevisionsUsed used);
// Prints what it finds, and returns whether the stream is intact. Writes no file.
Result<bool> check_stream(const std::string& path);

}  // namespace kvorum::maintenance
