// A library that is loaded before all others (LD_PRELOAD) and makes the disk of one process slow,
// hanging or failing. It intercepts fsync and fdatasync for files under $KVORUM_FAULTY_FOLDER, and
// the kernel's asynchronous I/O, which only a node's log uses. At each call it reads the file
// $KVORUM_DISK_FAULTS, so a test may change it at any time:
//
//   control = ""                  no fault
//           | "delay" ms          every sync takes this much longer
//           | "hang"              no sync finishes, including those already started
//           | "fail" errno        nothing is synced, and an error is returned

#include <dlfcn.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdarg>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <string>
#include <string_view>
#include <thread>

namespace {

using Sync = int (*)(int);

bool is_in_folder(int fd) {
  const char* folder = std::getenv("KVORUM_FAULTY_FOLDER");
  if (folder == nullptr) return false;
  std::array<char, 64> link{};
  std::snprintf(link.data(), link.size(), "/proc/self/fd/%d", fd);
  std::array<char, 4096> path{};
  const ssize_t size = readlink(link.data(), path.data(), path.size());
  return size > 0 && std::string_view(path.data(), static_cast<size_t>(size)).starts_with(folder);
}

std::string read_control() {
  const char* path = std::getenv("KVORUM_DISK_FAULTS");
  const int fd = path == nullptr ? -1 : open(path, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return {};
  std::array<char, 64> text{};
  const ssize_t size = read(fd, text.data(), text.size() - 1);
  close(fd);
  return {text.data(), static_cast<size_t>(size > 0 ? size : 0)};
}

constexpr std::chrono::nanoseconds kLookAgain = std::chrono::milliseconds(5);

struct Fault {
  std::chrono::milliseconds delay{0};
  int error = 0;
};

Fault fault_of(int fd) {
  Fault fault;
  if (!is_in_folder(fd)) return fault;
  const std::string control = read_control();
  int number = 0;
  if (std::sscanf(control.c_str(), "delay %d", &number) == 1) {
    fault.delay = std::chrono::milliseconds(number);
  } else if (std::sscanf(control.c_str(), "fail %d", &number) == 1) {
    fault.error = number;
  }
  return fault;
}

bool hangs(int fd) {
  return is_in_folder(fd) && read_control() == "hang";
}

int faulty(Sync sync, int fd) {
  const Fault fault = fault_of(fd);
  if (fault.error != 0) {
    errno = fault.error;
    return -1;
  }
  std::this_thread::sleep_for(fault.delay);
  while (hangs(fd)) std::this_thread::sleep_for(kLookAgain);
  return sync(fd);
}

Sync next(const char* name) {
  return reinterpret_cast<Sync>(dlsym(RTLD_NEXT, name));
}

// The file of the asynchronous sync in progress.
std::atomic<int> async_fd{-1};
std::atomic<int64_t> async_until_ns{0};
std::atomic<int> async_error{0};

int64_t now_ns() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::nanoseconds(1);
}

void submitted(const iocb& request) {
  async_fd = static_cast<int>(request.aio_fildes);
  const Fault fault = fault_of(async_fd);
  async_until_ns = now_ns() + std::chrono::nanoseconds(fault.delay).count();
  async_error = fault.error;
}

// Waits until the disk is ready. False if `patience` runs out first.
bool disk_is_ready(const timespec* patience) {
  const int64_t given_up_ns = patience == nullptr
                                  ? INT64_MAX
                                  : now_ns() + patience->tv_sec * 1'000'000'000 + patience->tv_nsec;
  while (true) {
    const int64_t now = now_ns();
    int64_t left = async_until_ns - now;
    if (left <= 0) {
      if (!hangs(async_fd)) return true;
      left = kLookAgain.count();
    }
    if (now >= given_up_ns) return false;
    std::this_thread::sleep_for(std::chrono::nanoseconds(std::min(left, given_up_ns - now)));
  }
}

}  // namespace

extern "C" int fsync(int fd) {
  static const Sync sync = next("fsync");
  return faulty(sync, fd);
}

extern "C" int fdatasync(int fd) {
  static const Sync sync = next("fdatasync");
  return faulty(sync, fd);
}

#ifdef __x86_64__
// glibc's function for system calls without a wrapper, which the log uses only for these two. It
// may be called before anything is initialised, so it invokes the kernel directly.
extern "C" long syscall(long number, ...) noexcept {
  va_list list;
  va_start(list, number);
  std::array<long, 6> args{};
  for (long& arg : args) arg = va_arg(list, long);
  va_end(list);
  if (number == SYS_io_submit) submitted(**reinterpret_cast<iocb**>(args[2]));
  if (number == SYS_io_getevents && !disk_is_ready(reinterpret_cast<timespec*>(args[4]))) return 0;
  long result = 0;
  register long r10 asm("r10") = args[3];
  register long r8 asm("r8") = args[4];
  register long r9 asm("r9") = args[5];
  asm volatile("syscall"
               : "=a"(result)
               : "a"(number), "D"(args[0]), "S"(args[1]), "d"(args[2]), "r"(r10), "r"(r8), "r"(r9)
               : "rcx", "r11", "memory");
  if (result < 0 && result > -4096) {
    errno = static_cast<int>(-result);
    return -1;
  }
  if (number == SYS_io_getevents && result == 1 && async_error != 0) {
    reinterpret_cast<io_event*>(args[3])->res = -async_error;
  }
  return result;
}
#endif
