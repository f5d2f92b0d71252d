#include "base/last_words.h"

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <new>

#include "base/logger.h"

namespace kvorum {
namespace {

constexpr time_t kLastWordsSeconds = 2;

std::atomic<bool> logs_last_words = false;

void signal_after(time_t seconds, int number) {
  sigevent event{};
  event.sigev_notify = SIGEV_SIGNAL;
  event.sigev_signo = number;
  itimerspec when{};
  when.it_value.tv_sec = seconds;
  timer_t timer{};
  if (timer_create(CLOCK_MONOTONIC, &event, &timer) == 0) timer_settime(timer, 0, &when, nullptr);
}

}  // namespace

void set_logging_of_last_words(bool enabled) {
  logs_last_words = enabled;
}

void begin_last_words(FatalEnd end, std::string_view reason) {
  struct sigaction action {};
  action.sa_handler = [](int) { std::_Exit(1); };
  if (end == FatalEnd::kAbort) action.sa_handler = [](int) { std::abort(); };
  sigaction(SIGALRM, &action, nullptr);
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGALRM);
  pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
  signal_after(kLastWordsSeconds, SIGALRM);
  // A thread that waits for a hung disk runs no handler. SIGKILL would cut a core dump short.
  signal_after(2 * kLastWordsSeconds, end == FatalEnd::kAbort ? SIGABRT : SIGKILL);
  if (!logs_last_words || reason.empty()) return flush_logger();
  try {
    log_line(LogLevel::kCritical, "fatal: {}", fmt::make_format_args(reason));  // it flushes
  } catch (const std::bad_alloc&) {
    flush_logger();
  }
}

}  // namespace kvorum
