#include "node/logger_setup.h"

#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/dist_sink.h>
#include <spdlog/sinks/rotating_file_sink.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <memory>
#include <string>

namespace kvorum {

namespace {

// `%*`: the message as the content of a JSON string (RFC 8259, 7).
class JsonMessage final : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& message, const std::tm&,
              spdlog::memory_buf_t& out) override {
    for (char byte : message.payload) {
      if (byte == '"' || byte == '\\') {
        out.push_back('\\');
        out.push_back(byte);
      } else if (static_cast<unsigned char>(byte) < 0x20) {
        out.append(fmt::format("\\u{:04x}", static_cast<unsigned char>(byte)));
      } else {
        out.push_back(byte);
      }
    }
  }
  std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<JsonMessage>();
  }
};

std::unique_ptr<spdlog::formatter> make_formatter(LogFormat format) {
  auto formatter = std::make_unique<spdlog::pattern_formatter>();
  formatter->add_flag<JsonMessage>('*');
  formatter->set_pattern(format == LogFormat::kJson
                             ? R"({"time":"%Y-%m-%dT%H:%M:%S.%e%z","level":"%l","message":"%*"})"
                             : "%Y-%m-%d %H:%M:%S.%e %L %v");
  return formatter;
}

}  // namespace

Result<std::shared_ptr<spdlog::logger>> make_logger(const Config::Log& options) {
  std::shared_ptr<spdlog::sinks::sink> sink;
  try {
    if (options.file.empty()) {
      sink = std::make_shared<spdlog::sinks::stderr_sink_mt>();
    } else {
      size_t bytes = options.rotate_bytes == 0 ? SIZE_MAX : options.rotate_bytes;
      sink = std::make_shared<spdlog::sinks::rotating_file_sink_mt>(options.file, bytes,
                                                                    options.rotate_files);
    }
  } catch (const spdlog::spdlog_ex& error) {
    return fail("log.file: {}", error.what());
  }
  auto logger = std::make_shared<spdlog::logger>("kvorum", std::move(sink));
  logger->set_formatter(make_formatter(options.format));
  logger->flush_on(spdlog::level::info);
  set_log_level(*logger, options.level);
  return logger;
}

Status set_up_logger(const Config::Log& options) {
  return make_logger(options).map([](const std::shared_ptr<spdlog::logger>& logger) {
    // Unlike those of a logger, the sinks of this sink can be replaced while threads write.
    logger->sinks() = {std::make_shared<spdlog::sinks::dist_sink_mt>(logger->sinks())};
    spdlog::set_default_logger(logger);
  });
}

Status reopen_log_file(const Config::Log& options) {
  return make_logger(options).map([](const std::shared_ptr<spdlog::logger>& reopened) {
    auto& sink = static_cast<spdlog::sinks::dist_sink_mt&>(*spdlog::default_logger()->sinks()[0]);
    sink.set_sinks(reopened->sinks());
  });
}

}  // namespace kvorum
