// Diagnostics for people. They go to the logger of the thread's compartment, or else to that of the
// process. Any thread. spdlog is slow to compile, so this header does without it.
#pragma once

#include <fmt/format.h>

#include <cstdint>

namespace spdlog {
class logger;
}  // namespace spdlog

namespace kvorum {

enum class LogLevel : uint8_t { kTrace, kDebug, kInfo, kWarning, kError, kCritical, kOff };

void set_log_level(LogLevel level);
void set_log_level(spdlog::logger& logger, LogLevel level);
void flush_logger();
// Formats only if the logger's level lets the line pass.
void log_line(LogLevel level, fmt::string_view format, fmt::format_args args);

template <class... Args>
void log_debug(fmt::format_string<Args...> format, Args&&... args) {
  log_line(LogLevel::kDebug, format, fmt::make_format_args(args...));
}
template <class... Args>
void log_info(fmt::format_string<Args...> format, Args&&... args) {
  log_line(LogLevel::kInfo, format, fmt::make_format_args(args...));
}
template <class... Args>
void log_warning(fmt::format_string<Args...> format, Args&&... args) {
  log_line(LogLevel::kWarning, format, fmt::make_format_args(args...));
}
template <class... Args>
void log_error(fmt::format_string<Args...> format, Args&&... args) {
  log_line(LogLevel::kError, format, fmt::make_format_args(args...));
}

}  // namespace kvorum
