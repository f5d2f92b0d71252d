#include "base/logger.h"

#include <spdlog/spdlog.h>

#include "base/compartment.h"

namespace kvorum {
namespace {

constexpr spdlog::level::level_enum spdlog_level(LogLevel level) {
  return static_cast<spdlog::level::level_enum>(level);
}
static_assert(spdlog_level(LogLevel::kTrace) == spdlog::level::trace &&
              spdlog_level(LogLevel::kOff) == spdlog::level::off);

spdlog::logger& current_logger() {
  const Compartment* compartment = Compartment::current();
  return compartment != nullptr ? compartment->logger() : *spdlog::default_logger_raw();
}

}  // namespace

void set_log_level(spdlog::logger& logger, LogLevel level) {
  logger.set_level(spdlog_level(level));
}

void set_log_level(LogLevel level) {
  set_log_level(current_logger(), level);
}

void flush_logger() {
  current_logger().flush();
}

void log_line(LogLevel level, fmt::string_view format, fmt::format_args args) {
  spdlog::logger& logger = current_logger();
  if (!logger.should_log(spdlog_level(level))) return;
  const std::string text = fmt::vformat(format, args);
  logger.log(spdlog_level(level), spdlog::string_view_t(text));
}

}  // namespace kvorum
