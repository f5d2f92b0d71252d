// Makes loggers from the options: text or JSON lines, to standard error or to a file that rotates.
// Each logger writes on a thread of its own (base/queued_sink.h). Any thread.
#pragma once

#include <memory>
#include <string_view>

#include "base/logger.h"
#include "base/result.h"
#include "config/config.h"

namespace kvorum {

// Fails if the file can't be opened.
Result<std::shared_ptr<spdlog::logger>> make_logger(const Config::Log& options);
// Makes such a logger the default of the process. exit() and std::terminate() then flush it.
Status set_up_logger(const Config::Log& options);
// Lets other programs rotate the file, after set_up_logger(). It takes effect with the next line.
// If it fails, the old file says why and stays in use.
void reopen_log_file();
// For messages before a logger exists. Waits at most a second for standard error to take the text.
void print_start_messages(std::string_view text);

}  // namespace kvorum
