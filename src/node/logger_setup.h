// Makes loggers from the options: text or JSON lines, to standard error or to a file that rotates.
// Any thread.
#pragma once

#include <memory>

#include "base/logger.h"
#include "base/result.h"
#include "config/config.h"

namespace kvorum {

// Fails if the file can't be opened.
Result<std::shared_ptr<spdlog::logger>> make_logger(const Config::Log& options);
// Makes such a logger the default of the process.
Status set_up_logger(const Config::Log& options);
// Lets other programs rotate the file, after set_up_logger() with the same options. If it fails,
// the old file stays in use.
Status reopen_log_file(const Config::Log& options);

}  // namespace kvorum
