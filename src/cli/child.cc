#include "cli/child.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>

#include "base/check.h"

namespace kvorum::cli {

namespace {

tl::unexpected<Error> process_failure() {
  return fail("cannot start a process: {}", net::errno_text(errno));
}

bool open_socket_pair(net::Fd& one, net::Fd& other) {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) return false;
  one = net::Fd(ends[0]);
  other = net::Fd(ends[1]);
  return true;
}

std::vector<std::string> merged_environment(const Environment& added) {
  std::vector<std::string> variables;
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string variable = *each;
    if (!added.contains(variable.substr(0, variable.find('=')))) variables.push_back(variable);
  }
  for (const auto& [name, value] : added) variables.push_back(fmt::format("{}={}", name, value));
  return variables;
}

std::vector<char*> exec_array(const std::vector<std::string>& words) {
  std::vector<char*> pointers;
  for (const std::string& word : words) pointers.push_back(const_cast<char*>(word.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

void kill_with_group(pid_t pid) {
  ::kill(pid, SIGKILL);  // it may not have created its group yet
  ::kill(-pid, SIGKILL);
}

// The next two functions run after a fork of a process with threads, so they must not allocate.

// Waits for a byte from `parent`, which says that the guard is running. Answers with errno if the
// program cannot be executed.
[[noreturn]] void become_program(int parent, char* const* words, char* const* variables,
                                 bool quiet) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // in case the guard is killed together with the parent
  // In the terminal's session, a background group would be stopped when it reads its input.
  ::setsid();
  char go = 0;
  if (::read(parent, &go, 1) != 1) ::_exit(1);
  if (quiet) {
    const int null = ::open("/dev/null", O_RDWR | O_CLOEXEC);
    ::dup2(null, STDIN_FILENO);
    ::dup2(null, STDOUT_FILENO);
  }
  std::signal(SIGPIPE, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  ::execvpe(words[0], words, variables);
  const int error = errno;
  ::send(parent, &error, sizeof error, MSG_NOSIGNAL);
  ::_exit(1);
}

[[noreturn]] void become_guard(pid_t child, int timer, int lifeline) {
  ::prctl(PR_SET_NAME, "guard");  // survives `killall kvorum`
  sigset_t all;
  sigfillset(&all);
  ::sigprocmask(SIG_SETMASK, &all, nullptr);
  // Inherited descriptors would keep the parent's connections and lifelines open.
  const int last = std::max(timer, lifeline);
  for (int fd = 0; fd < last; ++fd) {
    if (fd != timer && fd != lifeline) ::close(fd);
  }
  ::closefrom(last + 1);
  pollfd triggers[] = {{timer, POLLIN, 0}, {lifeline, POLLIN, 0}};
  while (::poll(triggers, 2, -1) < 0 && errno == EINTR) continue;
  kill_with_group(child);
  ::_exit(0);
}

}  // namespace

Result<std::unique_ptr<Child>> Child::start(const std::vector<std::string>& command,
                                            const ChildOptions& options) {
  CHECK(!command.empty());
  const std::vector<std::string> environment = merged_environment(options.environment);
  const std::vector<char*> words = exec_array(command);
  const std::vector<char*> variables = exec_array(environment);
  net::Fd ours;
  net::Fd theirs;
  if (!open_socket_pair(ours, theirs)) return process_failure();
  const pid_t pid = ::fork();
  if (pid < 0) return process_failure();
  if (pid == 0) {
    ours.reset();
    become_program(theirs.get(), words.data(), variables.data(), options.quiet);
  }
  theirs.reset();

  std::unique_ptr<Child> child(new Child);
  child->pid_ = pid;
  child->leaves_group_ = options.leaves_group;
  child->exited_ = net::Fd(static_cast<int>(::syscall(SYS_pidfd_open, pid, 0)));
  if (!child->exited_.valid()) return process_failure();
  if (const Status guarded = child->start_guard(options.kill_at); !guarded) {
    return tl::unexpected(guarded.error());
  }
  // Past the deadline, the program must not get a head start on its guard.
  if (now() < options.kill_at) ::send(ours.get(), "!", 1, MSG_NOSIGNAL);
  int error = 0;
  if (::read(ours.get(), &error, sizeof error) > 0) {
    return fail("cannot run {}: {}", command[0], net::errno_text(error));
  }
  return child;
}

Status Child::check_size(const std::vector<std::string>& command, const Environment& environment) {
  // Linux allows a quarter of the stack up to 6 MiB, including the paths of the program.
  constexpr size_t kSystemBytesMax = 6 << 20;
  constexpr size_t kPathBytes = 8192;
  const size_t bytes_max =
      std::min(static_cast<size_t>(::sysconf(_SC_ARG_MAX)), kSystemBytesMax) - kPathBytes;
  size_t bytes = 0;
  for (const auto& words : {command, merged_environment(environment)}) {
    for (const std::string& word : words) bytes += word.size() + 1 + sizeof(char*);
  }
  if (bytes <= bytes_max) return ok();
  return fail("the variables take {} bytes, and the system allows {}", bytes, bytes_max);
}

Status Child::start_guard(Deadline deadline) {
  timer_ = net::Fd(::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC));
  net::Fd watched;
  if (!timer_.valid() || !open_socket_pair(lifeline_, watched)) return process_failure();
  kill_at(deadline);
  guard_ = ::fork();
  if (guard_ < 0) return process_failure();
  if (guard_ == 0) become_guard(pid_, timer_.get(), watched.get());
  ::setpgid(guard_, guard_);  // out of reach of a SIGSTOP or SIGKILL for our group
  return ok();
}

Child::~Child() {
  if (!status_) kill_and_reap();
}

// The child is reaped last. Until then its id cannot be reused, so no signal can hit a stranger.
void Child::kill_and_reap() {
  kill_with_group(pid_);
  reap();
}

void Child::reap() {
  if (guard_ > 0) {
    ::kill(guard_, SIGKILL);
    ::waitpid(guard_, nullptr, 0);
  }
  int status = 0;
  ::waitpid(pid_, &status, 0);
  status_ = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

std::optional<int> Child::wait(Deadline deadline) {
  if (!status_ && wait_readable({fd()}, deadline)) leaves_group_ ? reap() : kill_and_reap();
  return status_;
}

void Child::signal(int number) {
  if (!status_) ::kill(pid_, number);
}

void Child::kill_at(Deadline deadline) {
  const int64_t nanos = std::max<int64_t>(deadline.count(), 1);  // zero would disarm the timer
  itimerspec setting{};
  if (deadline != kNever) setting.it_value = {nanos / std::nano::den, nanos % std::nano::den};
  CHECK(::timerfd_settime(timer_.get(), TFD_TIMER_ABSTIME, &setting, nullptr) == 0);
}

int Child::stop(Millis grace) {
  signal(SIGTERM);
  if (!wait(now() + grace)) kill_and_reap();
  return *status_;
}

Result<int> run_shell(const std::string& line, Millis timeout, const ChildOptions& options) {
  // Container platforms wait 10 seconds before they kill.
  constexpr Millis kPatienceWhenStopping{5000};
  const auto child = Child::start({"/bin/sh", "-c", line}, options);
  if (!child) return tl::unexpected(child.error());
  sigset_t stops;
  sigemptyset(&stops);
  for (const int number : {SIGTERM, SIGINT, SIGQUIT}) sigaddset(&stops, number);
  const net::Fd stopping(::signalfd(-1, &stops, SFD_CLOEXEC));
  const Deadline deadline = now() + timeout;
  wait_readable({(*child)->fd(), stopping.get()}, deadline);
  if (const auto status = (*child)->wait(std::min(deadline, now() + kPatienceWhenStopping))) {
    return *status;
  }
  if (now() < deadline) return fail("'{}' was interrupted", line);
  return fail("'{}' did not finish within {} ms", line, timeout.count());
}

Signals::Signals() {
  sigset_t set;
  sigemptyset(&set);
  for (const int number : {SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2, SIGWINCH}) {
    struct sigaction inherited {};
    ::sigaction(number, nullptr, &inherited);
    const bool under_nohup = number == SIGHUP && inherited.sa_handler == SIG_IGN;
    if (!under_nohup) sigaddset(&set, number);
  }
  ::pthread_sigmask(SIG_BLOCK, &set, nullptr);
  // Shells start background jobs with these two ignored, which our children would inherit.
  std::signal(SIGINT, SIG_DFL);
  std::signal(SIGQUIT, SIG_DFL);
  fd_ = net::Fd(::signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC));
  CHECK(fd_.valid(), "{}", net::errno_text(errno));
}

std::optional<int> Signals::next() {
  signalfd_siginfo info{};
  if (::read(fd(), &info, sizeof info) <= 0) return std::nullopt;
  return static_cast<int>(info.ssi_signo);
}

bool asks_to_stop(int signal) {
  return signal == SIGTERM || signal == SIGINT || signal == SIGQUIT;
}

}  // namespace kvorum::cli
