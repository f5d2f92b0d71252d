// A node's diagnostics, through spdlog: text or JSON lines, to standard error or
// to a file that rotates. The level may be changed at any time. Used by any thread.
#pragma once

#include <spdlog/spdlog.h>

#include <utility>

#include "base/result.h"
#include "config/config.h"

namespace kvorum {

// Fails if the file can't be opened.
Result<std::shared_ptr<spdlog::logger>> make_logger(const Config::Log& options);
// Makes such a logger the default of the process.
Status set_up_logger(const Config::Log& options);
// That of the thread's compartment, or else the default.
spdlog::logger& current_logger();
void set_log_level(LogLevel level);

template <class... Args>
void log_debug(fmt::format_string<Args...> format, Args&&... args) {
  current_logger().debug(format, std::forward<Args>(args)...);
}
template <class... Args>
void log_info(fmt::format_string<Args...> format, Args&&... args) {
  current_logger().info(format, std::forward<Args>(args)...);
}
template <class... Args>
void log_warning(fmt::format_string<Args...> format, Args&&... args) {
  current_logger().warn(format, std::forward<Args>(args)...);
}
template <class... Args>
void log_error(fmt::format_string<Args...> format, Args&&... args) {
  current_logger().error(format, std::forward<Args>(args)...);
}

}  // namespace kvorum
