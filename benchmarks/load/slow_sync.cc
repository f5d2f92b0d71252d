// A library for LD_PRELOAD that makes every sync of a process take 1 ms longer, like a cloud disk.
// Redis calls fdatasync. kvorum's log uses the kernel's asynchronous I/O, and collects the
// result with io_getevents. In both cases the delay begins when the real sync has ended. To know
// that moment, io_submit waits for it, so kvorum can work during the delay, but not before.

#include <dlfcn.h>
#include <linux/aio_abi.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <bit>
#include <cerrno>
#include <chrono>
#include <cstdarg>
#include <thread>

namespace {

constexpr std::chrono::milliseconds kDelay{1};

template <typename Function>
Function* original(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

int delayed(int result) {
  if (result == 0) std::this_thread::sleep_for(kDelay);
  return result;
}

// A process has one asynchronous sync at a time.
io_event outcome;
std::chrono::steady_clock::time_point outcome_at;

long collect(io_event& event, const timespec* patience) {
  if (patience != nullptr) {
    const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(patience->tv_sec) +
                       std::chrono::nanoseconds(patience->tv_nsec);
    if (until < outcome_at) {
      std::this_thread::sleep_until(until);
      return 0;
    }
  }
  std::this_thread::sleep_until(outcome_at);
  event = outcome;
  return 1;
}

}  // namespace

extern "C" int fsync(int fd) {
  static auto* const sync = original<int(int)>("fsync");
  return delayed(sync(fd));
}

extern "C" int fdatasync(int fd) {
  static auto* const sync = original<int(int)>("fdatasync");
  return delayed(sync(fd));
}

extern "C" long syscall(long number, ...) noexcept {
  // Not a shared static, because a thread that waits for its initialisation calls this function.
  thread_local auto* const call = original<long(long, ...)>("syscall");
  va_list list;
  va_start(list, number);
  std::array<long, 6> args{};
  for (long& arg : args) arg = va_arg(list, long);
  va_end(list);
  if (number == SYS_io_getevents) {
    return collect(*std::bit_cast<io_event*>(args[3]), std::bit_cast<timespec*>(args[4]));
  }
  const long result = call(number, args[0], args[1], args[2], args[3], args[4], args[5]);
  if (number == SYS_io_submit && result == 1) {
    while (call(SYS_io_getevents, args[0], 1L, 1L, &outcome, nullptr) < 0 && errno == EINTR) {
    }
    outcome_at = std::chrono::steady_clock::now() + kDelay;
  }
  return result;
}
