#include "node/process.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "base/compartment.h"
#include "base/logger.h"
#include "net/fd.h"
#include "node/folder/plain_file.h"

namespace kvorum::server {

Result<PidFile> PidFile::write(const std::string& path) {
  if (path.empty()) return PidFile({});
  // Other users may read it.
  const Result<net::Fd> file = open_plain_file(path, O_WRONLY | O_CREAT, 0644);
  if (!file) return fail("pid file: {}", file.error().message);
  const std::string pid = fmt::format("{}\n", getpid());
  if (!file->valid() || ftruncate(file->get(), 0) != 0 ||
      ::write(file->get(), pid.data(), pid.size()) != static_cast<ssize_t>(pid.size())) {
    return fail("can't write the pid file {}: {}", path, net::errno_text(errno));
  }
  return PidFile(path);
}

PidFile::PidFile(PidFile&& other) noexcept : path_(std::exchange(other.path_, {})) {}

PidFile::~PidFile() {
  if (path_.empty()) return;
  const Result<net::Fd> file = open_plain_file(path_, O_RDONLY);
  std::array<char, 32> text{};
  if (!file || !file->valid() || read(file->get(), text.data(), text.size() - 1) <= 0) return;
  if (std::atol(text.data()) == getpid()) unlink(path_.c_str());
}

Status Daemon::fork() {
  int ends[2];
  const pid_t child = pipe2(ends, O_CLOEXEC) == 0 ? ::fork() : -1;
  if (child < 0) return fail("can't daemonize: {}", net::errno_text(errno));
  close(ends[child == 0 ? 0 : 1]);
  if (char byte = 0; child > 0) _exit(read(ends[0], &byte, 1) == 1 ? 0 : 1);
  to_parent_ = net::Fd(ends[1]);
  setsid();
  // A fork ends the thread with which jemalloc returns memory.
  using Control = int (*)(const char*, void*, size_t*, void*, size_t);
  if (const auto control = reinterpret_cast<Control>(dlsym(RTLD_DEFAULT, "mallctl"))) {
    bool on = true;
    control("background_thread", nullptr, nullptr, &on, sizeof(on));
  }
  return ok();
}

void Daemon::detach() {
  if (!to_parent_.valid()) return;
  flush_logger();
  const net::Fd null(::open("/dev/null", O_RDWR | O_CLOEXEC));
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) dup2(null.get(), stream);
  (void)!::write(to_parent_.get(), "", 1);
  to_parent_ = net::Fd();
}

void fill_standard_streams() {
  int fd = STDIN_FILENO;
  while (fd >= 0 && fd <= STDERR_FILENO) fd = ::open("/dev/null", O_RDWR);
  if (fd >= 0) close(fd);
}

void notify_service_manager(std::string_view state) {
  // The service is the host program, not the node inside it.
  if (Compartment::current() != nullptr) return;
  const char* target = std::getenv("NOTIFY_SOCKET");
  if (target == nullptr || *target == '\0') return;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  size_t length = std::strlen(target);
  if (length >= sizeof(address.sun_path)) return;
  std::memcpy(address.sun_path, target, length);
  // A leading @ stands for the abstract namespace.
  if (address.sun_path[0] == '@') address.sun_path[0] = '\0';
  net::Fd socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + length);
  if (!socket.valid() || sendto(socket.get(), state.data(), state.size(), MSG_NOSIGNAL,
                                reinterpret_cast<sockaddr*>(&address), size) < 0) {
    log_warning("could not notify the service manager: {}", net::errno_text(errno));
  }
}

}  // namespace kvorum::server
