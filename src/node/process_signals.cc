#include "node/process_signals.h"

#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <utility>

#include "base/logger.h"
#include "net/signals.h"
#include "node/logger_setup.h"

namespace kvorum::server {

namespace {

std::atomic<uint64_t> reload_request_count{0};
std::atomic<int> stop_signal{0};

void handle_stop_signals(void (*handler)(int)) {
  struct sigaction action {};
  action.sa_handler = handler;
  action.sa_flags = SA_RESTART;
  for (const int number : {SIGTERM, SIGINT}) sigaction(number, &action, nullptr);
}

// 0 if there is no such file.
ino_t inode_of(const std::string& path) {
  struct stat file {};
  return ::stat(path.c_str(), &file) == 0 ? file.st_ino : 0;
}

sigset_t held_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGHUP, SIGUSR1, SIGUSR2}) sigaddset(&signals, number);
  return signals;
}

}  // namespace

// A handler would interrupt the system calls of other threads.
void hold_signals() {
  const sigset_t signals = held_signals();
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  net::ignore_sigpipe();
  // A write beyond `ulimit -f` then fails like any other, and its owner reports that.
  (void)std::signal(SIGXFSZ, SIG_IGN);
}

SignalThread::SignalThread(Config::Log log) : log_(std::move(log)), thread_([this] { run(); }) {}

SignalThread::~SignalThread() {
  note_stop_signals();  // the other handler uses the logger, which exit() destroys
  stopping_.store(true);
  pthread_kill(thread_.native_handle(), SIGHUP);
  thread_.join();
}

void SignalThread::run() const {
  pthread_setname_np(pthread_self(), "signals");
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, nullptr);
  const sigset_t signals = held_signals();
  const bool follows = log_.follows_path && !log_.file.empty();
  const timespec period{1, 0};
  for (ino_t inode = follows ? inode_of(log_.file) : 0;;) {
    const int number =
        follows ? sigtimedwait(&signals, nullptr, &period) : sigwaitinfo(&signals, nullptr);
    if (stopping_.load()) return;
    const ino_t now = follows ? inode_of(log_.file) : 0;
    if (std::exchange(inode, now) != now) reopen_log_file();
    if (number == SIGHUP) {
      reload();
    } else if (number > 0) {
      log_warning("ignoring {}; SIGHUP reopens the log file and reloads the certificates",
                  number == SIGUSR1 ? "SIGUSR1" : "SIGUSR2");
    }
  }
}

void SignalThread::reload() const {
  if (!log_.file.empty()) reopen_log_file();
  log_info("received SIGHUP, reloading the log file and certificates, if any");
  reload_request_count.fetch_add(1);
}

uint64_t reload_requests() {
  return reload_request_count.load();
}

// Without a handler, a container's first process would ignore them.
void exit_on_stop_signals() {
  handle_stop_signals([](int) {
    flush_logger();  // takes no lock after set_up_logger()
    _exit(0);
  });
}

void note_stop_signals() {
  handle_stop_signals([](int number) { stop_signal.store(number); });
}

int take_stop_signal() {
  const int number = stop_signal.exchange(0);
  if (number == 0) return 0;
  log_info("received {}, shutting down", number == SIGINT ? "SIGINT" : "SIGTERM");
  return number;
}

}  // namespace kvorum::server
