// A server's signals: SIGTERM and SIGINT stop it, SIGHUP reopens the log file and has the
// certificates reloaded, and the others are ignored. They belong to the process, not to a Node, so
// they also work before a node runs and between two nodes. A library never sets them up.
#pragma once

#include <atomic>
#include <cstdint>
#include <thread>

#include "config/config.h"

namespace kvorum::server {

// Before any thread is started. From now on these signals wait for a SignalThread.
void hold_signals();

class SignalThread {
 public:
  // After hold_signals() and set_up_logger(log).
  explicit SignalThread(Config::Log log);
  ~SignalThread();
  SignalThread(const SignalThread&) = delete;
  SignalThread& operator=(const SignalThread&) = delete;

 private:
  void run() const;
  void reload() const;

  const Config::Log log_;
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

// How many SIGHUPs a SignalThread has taken. Any thread.
uint64_t reload_requests();

// From now on SIGTERM and SIGINT end the process at once, which is right while no node runs.
void exit_on_stop_signals();
// From now on they are only noted.
void note_stop_signals();
// The one that was noted since the last call, or 0. Logs it.
int take_stop_signal();

}  // namespace kvorum::server
