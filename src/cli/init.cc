#include "cli/init.h"

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

namespace kvorum::cli {

namespace {

[[noreturn]] void serve_as_init(pid_t worker, const sigset_t& signals) {
  while (true) {
    int status = 0;
    for (pid_t ended = 0; (ended = ::waitpid(-1, &status, WNOHANG)) > 0;) {
      if (ended != worker) continue;
      ::_exit(WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status));
    }
    siginfo_t info{};
    const int number = ::sigwaitinfo(&signals, &info);
    // A terminal signals the whole group, except that it hangs up on the session's leader alone.
    const bool has_arrived = info.si_code == SI_KERNEL && number != SIGHUP;
    if (number > 0 && number != SIGCHLD && !has_arrived) ::kill(worker, number);
  }
}

}  // namespace

void fork_off_init() {
  if (::getpid() != 1) return;
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::sigprocmask(SIG_SETMASK, &all, &before);
  if (const pid_t worker = ::fork(); worker > 0) serve_as_init(worker, all);
  ::sigprocmask(SIG_SETMASK, &before, nullptr);
}

}  // namespace kvorum::cli
