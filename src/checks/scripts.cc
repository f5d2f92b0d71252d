#include "checks/scripts.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <utility>

#include "base/file_text.h"
#include "client/health.h"
#include "net/fd.h"
#include "net/socket_watch.h"
#include "net/timer.h"

namespace kvorum::checks {

namespace {

// All that a pipe holds by default.
constexpr size_t kPipeBytes = 64 << 10;
// A process that waits for a dead file server does not react to SIGKILL.
constexpr int kPatienceAtExitMs = 1000;

// Returns 0 or an error number.
int spawn(const std::vector<std::string>& command, int output, pid_t& pid) {
  std::vector<char*> words;
  words.reserve(command.size() + 1);
  for (const std::string& word : command) words.push_back(const_cast<char*>(word.c_str()));
  words.push_back(nullptr);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  const bool prepared =
      posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO) == 0 &&
      posix_spawn_file_actions_adddup2(&files, output, STDERR_FILENO) == 0 &&
      posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0) == 0 &&
      posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1) == 0;
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  const int error =
      prepared ? posix_spawnp(&pid, words[0], &files, &attributes, words.data(), environ) : ENOMEM;
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  return error;
}

}  // namespace

// The child is reaped last. Until then its id cannot be reused, so no signal can hit a stranger.
class Scripts::Run {
 public:
  Run(Scripts& scripts, uint64_t id, std::chrono::milliseconds timeout)
      : scripts_(scripts),
        id_(id),
        timer_(scripts.loop_, [this, timeout] { on_timeout(timeout); }) {
    timer_.once(timeout);
  }

  ~Run() {
    if (pid_ == 0) return;
    kill();
    pollfd exited{exited_.get(), POLLIN, 0};
    const bool hangs = exited_.valid() && ::poll(&exited, 1, kPatienceAtExitMs) == 0;
    ::waitpid(pid_, nullptr, hangs ? WNOHANG : 0);
  }

  // Returns 0 or an error number.
  int start(const std::vector<std::string>& command) {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC) != 0) return errno;
    pipe_ = net::Fd(ends[0]);
    const net::Fd theirs(ends[1]);
    if (::fcntl(pipe_.get(), F_SETFL, O_NONBLOCK) != 0) return errno;
    pid_t pid = 0;
    if (const int error = spawn(command, theirs.get(), pid); error != 0) return error;
    pid_ = pid;
    exited_ = net::Fd(static_cast<int>(::syscall(SYS_pidfd_open, pid_, 0)));
    if (!exited_.valid()) return errno;
    const net::SocketWatch::Events readable{.read = true};
    pipe_watch_.emplace(scripts_.loop_, pipe_.get(), readable, [this](auto) { read_output(); });
    exit_watch_.emplace(scripts_.loop_, exited_.get(), readable, [this](auto) { on_exit(); });
    return pipe_watch_->is_active() && exit_watch_->is_active() ? 0 : ENOMEM;
  }

  void kill() {
    timer_.cancel();
    pipe_watch_.reset();
    pipe_.reset();
    ::kill(-pid_, SIGKILL);
  }

 private:
  // As in Consul, the end of a long output is kept.
  void read_output() {
    std::array<char, kPipeBytes> buffer;
    const ssize_t bytes = ::read(pipe_.get(), buffer.data(), buffer.size());
    if (bytes == 0) pipe_watch_.reset();
    if (bytes <= 0) return;
    const size_t kept = std::min(static_cast<size_t>(bytes), client::kOutputBytesMax);
    output_.append(buffer.data() + bytes - kept, kept);
    output_.erase(0, output_.size() - std::min(output_.size(), client::kOutputBytesMax));
  }

  void on_timeout(std::chrono::milliseconds timeout) {
    report_failure(fmt::format("the script did not finish within {} ms", timeout.count()));
    scripts_.cancel(id_);
  }

  // Destroys this object. What the script has started in the background goes on.
  void on_exit() {
    int status = 0;
    const bool has_status = ::waitpid(std::exchange(pid_, 0), &status, WNOHANG) > 0;
    if (scripts_.killed_.erase(this) > 0) return;
    report_exit(has_status, status);
    scripts_.running_.erase(uint64_t{id_});
  }

  void report_exit(bool has_status, int status) {
    using enum client::Health;
    if (!has_status) return scripts_.done_(id_, std::nullopt, "a script's exit status was lost");
    read_output();
    if (WIFSIGNALED(status)) {
      return report_failure(fmt::format("the script was ended by signal {}", WTERMSIG(status)));
    }
    const int code = WEXITSTATUS(status);
    if (code != 0 && without_blanks(output_).empty()) output_ = fmt::format("exit status {}", code);
    const client::Health failed = code == 1 ? kWarning : kCritical;
    scripts_.done_(id_, code == 0 ? kPassing : failed, std::move(output_));
  }

  void report_failure(std::string reason) {
    if (!output_.empty()) reason.append(": ").append(output_);
    reason.resize(std::min(reason.size(), client::kOutputBytesMax));
    scripts_.done_(id_, client::Health::kCritical, std::move(reason));
  }

  Scripts& scripts_;
  const uint64_t id_;
  net::Timer timer_;
  pid_t pid_ = 0;  // also the id of its group; 0 once it is reaped
  net::Fd pipe_;
  net::Fd exited_;
  std::optional<net::SocketWatch> pipe_watch_;
  std::optional<net::SocketWatch> exit_watch_;
  std::string output_;
};

Scripts::Scripts(net::EventLoop& loop, const Settings& settings, ProbeDone done)
    : loop_(loop), settings_(settings), done_(std::move(done)) {}

Scripts::~Scripts() = default;

void Scripts::start(uint64_t id, const Target& target) {
  const auto command = settings_.scripts.find(target.label);
  if (command == settings_.scripts.end() || command->second.empty()) {
    return done_(id, client::Health::kCritical,
                 "this script is unknown here; define it in the files of its machine's agent");
  }
  auto run = std::make_unique<Run>(*this, id, target.timeout);
  const int error = run->start(command->second);
  if (error == 0) {
    running_[id] = std::move(run);
    return;
  }
  const bool is_shortage = error == EMFILE || error == ENFILE || error == ENOMEM || error == EAGAIN;
  done_(id, is_shortage ? std::nullopt : std::optional(client::Health::kCritical),
        fmt::format("cannot run {}: {}", command->second[0], net::errno_text(error)));
}

void Scripts::cancel(uint64_t id) {
  auto found = running_.extract(id);
  if (!found) return;
  Run* const run = found.mapped().get();
  run->kill();
  killed_.emplace(run, std::move(found.mapped()));
}

}  // namespace kvorum::checks
