#include "embedded/host_process.h"

#include <fcntl.h>
#include <openssl/crypto.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>

#include "net/fd.h"

namespace kvorum::embedded {

namespace {

constexpr size_t kFreeDescriptorsMin = 64;

// Otherwise a data file could get the number of a closed stream, and receive log lines.
void occupy_standard_streams() {
  int fd = 0;
  while (fd >= 0 && fd <= STDERR_FILENO) fd = open("/dev/null", O_RDWR | O_CLOEXEC);
  if (fd >= 0) close(fd);
}

}  // namespace

Status prepare_host_process() {
  occupy_standard_streams();
  // A node that was not closed still uses OpenSSL during exit().
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  // A node that runs out of descriptors halfway would fail, and keep its folder locked.
  std::array<net::Fd, kFreeDescriptorsMin> probes;
  for (net::Fd& probe : probes) {
    probe = net::Fd(eventfd(0, EFD_CLOEXEC));
    if (!probe.valid())
      return fail("a node needs {} free file descriptors; increase 'ulimit -n'", probes.size());
  }
  return ok();
}

}  // namespace kvorum::embedded
