#include "node/ready_line.h"

#include <fmt/chrono.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/logger.h"

namespace kvorum::server {

namespace {

constexpr std::string_view kReadyWords = "Ready to accept connections";

bool logs_to_standard_output(const Config::Log& log) {
  struct stat output {};
  struct stat logged {};
  const int found =
      log.file.empty() ? fstat(STDERR_FILENO, &logged) : stat(log.file.c_str(), &logged);
  return found == 0 && fstat(STDOUT_FILENO, &output) == 0 && output.st_dev == logged.st_dev &&
         output.st_ino == logged.st_ino;
}

//   line = pid ":M" day month year time "*" message
std::string in_redis_format(std::string_view message) {
  const UnixMillis now_ms = SystemClock().wall_ms();
  const auto seconds = static_cast<time_t>(now_ms / 1000);
  tm local{};
  localtime_r(&seconds, &local);
  return fmt::format("{}:M {:%d %b %Y %H:%M:%S}.{:03} * {}\n", getpid(), local, now_ms % 1000,
                     message);
}

// The write may block indefinitely, or raise SIGPIPE, SIGTTOU or SIGXFSZ.
void print_on_own_thread(std::string line) {
  const auto print = [line = std::move(line)] {
    sigset_t signals;
    sigfillset(&signals);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    pollfd output{STDOUT_FILENO, POLLOUT, 0};
    poll(&output, 1, -1);  // another program may have made it non-blocking
    (void)!::write(STDOUT_FILENO, line.data(), line.size());
  };
  try {
    std::thread(print).detach();
  } catch (const std::system_error& error) {
    log_warning("cannot print the ready line: {}", error.what());
  }
}

}  // namespace

void print_ready_line(const Config& config) {
  const char* other_kind = config.tls.port != 0 ? "tls" : "unix";
  const char* kind = config.server.port != 0 ? "tcp" : other_kind;
  // A log in JSON must have no other lines, and only the logger may write to its file.
  const bool shared = logs_to_standard_output(config.log);
  const bool is_plain = config.log.format == LogFormat::kText && config.log.file.empty();
  const bool prints = !config.redis.daemonize && (!shared || is_plain);
  if (!prints || !shared) log_info("{}", kReadyWords);
  if (prints) print_on_own_thread(in_redis_format(fmt::format("{} {}", kReadyWords, kind)));
}

}  // namespace kvorum::server
