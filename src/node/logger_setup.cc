#include "node/logger_setup.h"

#include <poll.h>
#include <spdlog/details/null_mutex.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/dist_sink.h>
#include <spdlog/sinks/rotating_file_sink.h>
#include <spdlog/spdlog.h>
#include <stdio_ext.h>
#include <syslog.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <exception>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "base/check.h"
#include "base/last_words.h"
#include "base/overflow.h"
#include "base/queued_sink.h"
#include "net/library_messages.h"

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

// spdlog's own sink ignores errors, and holds two locks of the whole process while it blocks.
class StandardErrorSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    for (size_t done = 0; done < line.size();) {
      const ssize_t written = ::write(STDERR_FILENO, line.data() + done, line.size() - done);
      if (written >= 0) {
        done += static_cast<size_t>(written);
      } else if (errno == EAGAIN) {
        pollfd output{STDERR_FILENO, POLLOUT, 0};
        poll(&output, 1, -1);
      } else if (errno != EINTR) {
        spdlog::throw_spdlog_ex("cannot write to standard error", errno);
      }
    }
  }
  void flush_() override {}
};

// spdlog's own sink closes the connection of the whole process when a reopened sink replaces it.
class SyslogSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  explicit SyslogSink(const Config::Log& options)
      : ident_(options.syslog_ident), facility_(options.syslog_facility << 3) {}

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    constexpr std::array<int, spdlog::level::n_levels> kPriorities = {
        LOG_DEBUG, LOG_DEBUG, LOG_NOTICE, LOG_WARNING, LOG_ERR, LOG_CRIT, LOG_CRIT};
    openlog(ident_.c_str(), LOG_PID, facility_);
    syslog(kPriorities.at(static_cast<size_t>(message.level)), "%.*s",
           static_cast<int>(message.payload.size()), message.payload.data());
    closelog();
  }
  void flush_() override {}

  const std::string ident_;
  const int facility_;
};

spdlog::sink_ptr open_logger_file(const Config::Log& options) {
  spdlog::file_event_handlers handlers;
  // exit() locks and flushes every stream, and must not wait for this one.
  handlers.after_open = [](const spdlog::filename_t&, std::FILE* file) {
    (void)std::setvbuf(file, nullptr, _IONBF, 0);
    __fsetlocking(file, FSETLOCKING_BYCALLER);
  };
  const size_t bytes = options.rotate_bytes == 0 ? SIZE_MAX : options.rotate_bytes;
  return std::make_shared<spdlog::sinks::rotating_file_sink_st>(
      options.file, bytes, options.rotate_files, false, handlers);
}

spdlog::sink_ptr open_logger_output(const Config::Log& options) {
  spdlog::sink_ptr output =
      options.file.empty() ? std::make_shared<StandardErrorSink>() : open_logger_file(options);
  output->set_formatter(make_formatter(options.format));
  if (!options.syslog) return output;
  return std::make_shared<spdlog::sinks::dist_sink_st>(
      std::vector<spdlog::sink_ptr>{std::make_shared<SyslogSink>(options), output});
}

void explain_lack_of_resources() {
  try {
    if (const std::exception_ptr error = std::current_exception()) std::rethrow_exception(error);
  } catch (const std::bad_alloc&) {
    overflow::die_if_enabled();
  } catch (const std::system_error& error) {
    if (error.code() != std::errc::resource_unavailable_try_again) return;
    // A thread that finds no memory for its stack fails as if there were too many.
    constexpr uint64_t kExhaustedBytes = 8 << 20;
    if (overflow::room_bytes() < kExhaustedBytes) overflow::die_if_enabled();
    die("cannot start a thread: raise the limit on processes (ulimit -u, TasksMax= or the "
        "container's pids limit) or on memory (ulimit -d or -v)");
  } catch (...) {
    return;
  }
}

// The runtime describes any other uncaught exception on standard error.
void bound_terminate_handler() {
  static const std::terminate_handler describe = std::get_terminate();
  std::set_terminate([] {
    explain_lack_of_resources();
    begin_last_words(FatalEnd::kAbort);
    describe();
  });
}

}  // namespace

Result<std::shared_ptr<spdlog::logger>> make_logger(const Config::Log& options) {
  spdlog::sink_ptr sink;
  try {
    sink = std::make_shared<QueuedSink>([options] { return open_logger_output(options); });
  } catch (const spdlog::spdlog_ex& error) {
    return fail("log.file: {}", error.what());
  } catch (const std::system_error& error) {
    return fail("cannot start the logger's thread: {}", error.what());
  }
  auto logger = std::make_shared<spdlog::logger>("kvorum", std::move(sink));
  // If a line finds no memory, spdlog would say so directly on standard error.
  logger->set_error_handler([](const std::string&) {});
  logger->flush_on(spdlog::level::critical);
  set_log_level(*logger, options.level);
  return logger;
}

Status set_up_logger(const Config::Log& options) {
  return make_logger(options).map([&options](const std::shared_ptr<spdlog::logger>& logger) {
    spdlog::set_default_logger(logger);
    set_logging_of_last_words(!options.file.empty());
    net::log_library_messages();
    bound_terminate_handler();
  });
}

void print_start_messages(std::string_view text) {
  if (text.empty()) return;
  const auto output = std::make_shared<StandardErrorSink>();
  output->set_formatter(
      std::make_unique<spdlog::pattern_formatter>("%v", spdlog::pattern_time_type::local, ""));
  try {
    QueuedSink([output] { return spdlog::sink_ptr(output); }).log({"", spdlog::level::warn, text});
  } catch (const std::system_error&) {
    (void)std::fwrite(text.data(), 1, text.size(), stderr);  // no thread can start
  }
}

void reopen_log_file() {
  static_cast<QueuedSink&>(*spdlog::default_logger()->sinks()[0]).reopen();
}

}  // namespace kvorum
