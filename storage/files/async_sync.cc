#include "storage/files/async_sync.h"

#include <linux/aio_abi.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <thread>
#include <utility>

#include "base/check.h"

namespace kvorum::storage {

namespace {

bool submit(uint64_t context, int descriptor, iocb request) {
  request.aio_fildes = static_cast<uint32_t>(descriptor);
  iocb* requests[] = {&request};
  return context != 0 && ::syscall(SYS_io_submit, context, 1, requests) == 1;
}

}  // namespace

// Uses the system calls directly, because glibc's aio starts threads of its own, and io_uring is
// often disabled.

AsyncSync::AsyncSync() {
  if (::syscall(SYS_io_setup, 1, &context_) != 0) context_ = 0;
}

AsyncSync::~AsyncSync() {
  // Waits for a sync in progress.
  if (context_ != 0) ::syscall(SYS_io_destroy, context_);
}

bool AsyncSync::begin(int descriptor) {
  iocb request{};
  request.aio_lio_opcode = IOCB_CMD_FDSYNC;
  if (!submit(context_, descriptor, request)) return false;
  let_worker_start();
  return true;
}

bool AsyncSync::begin_write(int descriptor, uint64_t offset, std::string_view bytes) {
  iocb request{};
  request.aio_lio_opcode = IOCB_CMD_PWRITE;
  request.aio_buf = reinterpret_cast<uintptr_t>(bytes.data());
  request.aio_nbytes = bytes.size();
  request.aio_offset = static_cast<int64_t>(offset);
  return submit(context_, descriptor, request);
}

// The kernel's worker is queued on this processor, and often does not start before this thread
// waits. Then the disk would be idle while the caller works. But on a busy machine, yielding gives
// a whole time slice to another program, so after a slow yield there is none for a while.
void AsyncSync::let_worker_start() {
  constexpr std::chrono::microseconds kSlowYield{500};
  constexpr int kPauseFactor = 50;
  const Monotonic began = SystemClock().monotonic();
  if (began < yields_from_) return;
  std::this_thread::yield();
  const Monotonic took = SystemClock().monotonic() - began;
  if (took > kSlowYield)
    yields_from_ = began + std::min<Monotonic>(kPauseFactor * took, std::chrono::seconds(1));
}

bool AsyncSync::ends_within(std::chrono::milliseconds patience) {
  timespec left{patience.count() / 1000, patience.count() % 1000 * 1'000'000};
  return outcome_ || wait(&left);
}

int64_t AsyncSync::finish() {
  if (!outcome_) CHECK(wait(nullptr));
  return *std::exchange(outcome_, std::nullopt);
}

// Returns false after the timeout. Without one, waits indefinitely. A signal restarts the timeout,
// which hardly ever happens.
bool AsyncSync::wait(timespec* patience) {
  io_event event{};
  long got = 0;
  do {
    got = ::syscall(SYS_io_getevents, context_, 1, 1, &event, patience);
  } while (got < 0 && errno == EINTR);
  CHECK(got >= 0, "io_getevents: {}", std::strerror(errno));
  if (got == 0) return false;
  outcome_ = event.res;
  return true;
}

}  // namespace kvorum::storage
