#include "cli/import/progress.h"

#include <fmt/format.h>

#include <csignal>
#include <ctime>

#include "cli/subcommands.h"

namespace kvorum::import {
namespace {

sigset_t stop_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  return signals;
}

}  // namespace

Progress::Progress() {
  const sigset_t signals = stop_signals();
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

void Progress::show(std::string_view phase, std::string_view details) {
  stop_requested();
  if (observer_ || (phase == phase_ && cli::now() < next_line_)) return;
  phase_ = phase;
  next_line_ = cli::now() + cli::Millis(1000);
  cli::report(fmt::format("{}: {}", phase, details));
}

void Progress::copying(uint64_t keys) {
  show("copying", fmt::format("{} keys", keys));
}

void Progress::following(uint64_t changes, uint64_t lag, std::string_view unit) {
  show("following", fmt::format("{} changes, lag {} {}", changes, lag, unit));
}

bool Progress::stop_requested() {
  if (observer_) return !observer_(percent_);
  const sigset_t signals = stop_signals();
  const timespec no_wait{};
  if (!stop_requested_ && sigtimedwait(&signals, nullptr, &no_wait) > 0) {
    stop_requested_ = true;
    if (finishes_) cli::report("finishing the import; a second signal interrupts it");
    std::signal(SIGINT, SIG_DFL);  // a shell starts background jobs with this signal ignored
    pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
  }
  return stop_requested_;
}

}  // namespace kvorum::import
