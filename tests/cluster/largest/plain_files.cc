// Preloaded into a server: its file system has neither O_TMPFILE nor fallocate, like NFS 3.

#include <dlfcn.h>
#include <linux/fcntl.h>
#include <sys/types.h>

#include <cerrno>
#include <cstdio>

namespace {

// The test looks for these lines, to know that the calls were intercepted.
int refuse(const char* what) {
  std::fprintf(stderr, "plain_files: no %s\n", what);
  errno = EOPNOTSUPP;
  return -1;
}

}  // namespace

extern "C" int open(const char* path, int flags, mode_t mode) {
  static const auto next = reinterpret_cast<decltype(&open)>(dlsym(RTLD_NEXT, "open"));
  if ((flags & O_TMPFILE) != O_TMPFILE) return next(path, flags, mode);
  return refuse("O_TMPFILE");
}

extern "C" int fallocate(int, int, off_t, off_t) {
  return refuse("fallocate");
}

// Code that is compiled with _FILE_OFFSET_BITS=64 calls these names.
extern "C" decltype(open) open64 __attribute__((alias("open")));
extern "C" decltype(fallocate) fallocate64 __attribute__((alias("fallocate")));
