// Lets other programs rotate the log file of the process's default logger. Any thread.
#pragma once

#include "base/result.h"
#include "config/config.h"

namespace kvorum {

// After set_up_logger() with the same options. If it fails, the old file stays in use.
Status reopen_log_file(const Config::Log& options);

}  // namespace kvorum
