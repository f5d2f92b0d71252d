// Child processes, and the signals that a supervisor passes on to them. Main thread only.
// Each child runs in a process group of its own. The whole group is killed when the child exits,
// when its Child is destroyed, and when this process dies, even by SIGKILL.
#pragma once

#include <sys/types.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/deadline.h"
#include "net/fd.h"

namespace kvorum::cli {

// Added to this process's environment.
using Environment = std::map<std::string, std::string>;

struct ChildOptions {
  Environment environment{};
  // The group is killed at this time, even if this process is stopped.
  Deadline kill_at = kNever;
  bool quiet = false;  // standard input and output are /dev/null; standard error is kept
  // What the child has started in the background goes on after the child has exited by itself.
  bool leaves_group = false;
};

class Child {
 public:
  // Searches PATH. Fails if the program cannot be executed.
  static Result<std::unique_ptr<Child>> start(const std::vector<std::string>& command,
                                              const ChildOptions& options = {});
  // Fails if the system would not start a program with so much text.
  static Status check_size(const std::vector<std::string>& command, const Environment& environment);
  ~Child();
  Child(const Child&) = delete;
  Child& operator=(const Child&) = delete;

  // Becomes readable when the child has exited.
  int fd() const { return exited_.get(); }
  // The exit code, or 128 plus the signal that ended the child. Nothing if it is still running at
  // the deadline; wait(now()) does not block.
  std::optional<int> wait(Deadline deadline);
  // Signals only the child, which decides what to tell its own children.
  void signal(int number);
  // Replaces ChildOptions::kill_at.
  void kill_at(Deadline deadline);
  // Sends SIGTERM, and SIGKILL after `grace`. Returns the exit status.
  int stop(Millis grace);

 private:
  Child() = default;
  Status start_guard(Deadline deadline);
  void kill_and_reap();
  void reap();

  pid_t pid_ = 0;  // also the id of the group
  pid_t guard_ = 0;
  bool leaves_group_ = false;
  net::Fd exited_;
  net::Fd timer_;     // the guard kills the group when this expires
  net::Fd lifeline_;  // or when this is closed
  std::optional<int> status_;
};

// Runs `sh -c line` and returns its exit status. Fails, after killing it, if it takes too long, or
// does not end soon after this process is asked to stop. That signal stays pending.
Result<int> run_shell(const std::string& line, Millis timeout, const ChildOptions& options);

// Blocks SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2 and SIGWINCH for the rest of the
// process's life, and delivers them through a descriptor. Create it before any thread.
class Signals {
 public:
  Signals();
  int fd() const { return fd_.get(); }
  // Does not block.
  std::optional<int> next();

 private:
  net::Fd fd_;
};

// True for SIGTERM, SIGINT and SIGQUIT.
bool asks_to_stop(int signal);

}  // namespace kvorum::cli
