// Registrar: the main thread of `kvorum register`. It acquires the lock, starts the command and
// registers it, and undoes these steps in reverse order. It never talks to a node itself.
// Invariant: the command's guard is always set to kill it before the lock can expire.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli/child.h"
#include "cli/register/claim.h"
#include "cli/register/health_check.h"

namespace kvorum::cli {

struct RegisterOptions {
  ClientOptions client;
  std::string prefix = "services/";
  std::string name;  // empty: no registration
  std::string key;   // follows from these two
  std::string value;
  bool verbatim = false;
  bool overwrite = false;
  bool is_for_dns = false;  // derived, like the key
  std::string lock;         // empty: no lock
  std::vector<std::string> command;
  HealthCheckOptions check;
  Millis ttl{10'000};
  Millis drain{0};
  Millis grace{30'000};
};

class Registrar {
 public:
  explicit Registrar(RegisterOptions options) : options_(std::move(options)) {}
  Status prepare();
  // Returns the exit status. The destructor removes the keys that are left.
  int run();

 private:
  Status open_claim(std::optional<Claim>& claim, std::string key, std::string value, bool is_lock);
  Status start_command();
  void serve();
  void deregister();
  int stop_command();

  // Every phase waits here, so that signals, the lock and the command are always attended to.
  void wait_for_news(Deadline deadline, int other_fd = -1);
  void handle_signal(int signal);
  bool lock_acquired() const { return lock_ && lock_->fencing_token() != 0; }
  Deadline kill_time() const;
  // When an unrenewed lock is given up.
  Deadline give_up_time() const;
  bool command_running() const { return command_ && !command_exited_; }
  bool ending() const { return stop_signal_ || failure_ || command_exited_; }

  const RegisterOptions options_;
  Signals signals_;
  Doorbell news_;
  std::string lock_token_;
  // Destroyed from the bottom up, so the lock is released last.
  std::optional<Claim> lock_;
  std::optional<Claim> registration_;
  std::unique_ptr<Child> command_;

  Deadline guard_deadline_ = kNever;  // when the guard kills the command
  bool command_exited_ = false;
  std::optional<int> stop_signal_;
  bool hurry_ = false;          // a second signal has asked us to stop
  bool signal_sent_ = false;    // the command has been asked to stop
  std::optional<int> failure_;  // replaces the command's exit status
};

}  // namespace kvorum::cli
