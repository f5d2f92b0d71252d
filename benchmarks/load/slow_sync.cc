// A library for LD_PRELOAD that makes every sync of a process take 1 ms longer, like a cloud disk.
// Redis calls fdatasync. kvorum's log uses the kernel's asynchronous fdatasync, and collects the
// result with io_getevents. The delay follows the real sync in both cases: a delay that overlapped
// the asynchronous sync would hide the disk's own time for kvorum only.
#include <dlfcn.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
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
  const long result = call(number, args[0], args[1], args[2], args[3], args[4], args[5]);
  if (number == SYS_io_getevents && result > 0) std::this_thread::sleep_for(kDelay);
  return result;
}
