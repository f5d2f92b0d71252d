// The calls that the preloaded library intercepts: those on files below $KVORUM_CROSSING_DISK, and
// a few of other libraries, which mark work that touches no file. Each is a hold point (rules.h).

#include <fcntl.h>
#include <linux/aio_abi.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <array>
#include <bit>
#include <cerrno>
#include <cstdlib>
#include <limits>

#include "journal.h"
#include "rules.h"

namespace crossing {

#pragma GCC visibility push(default)
int on_open(const char* path, int flags, mode_t mode) asm("open");
int on_open64(const char* path, int flags, mode_t mode) asm("open64")
    __attribute__((alias("open")));
ssize_t on_pread(int file, void* bytes, size_t size, off_t offset) asm("pread");
ssize_t on_pread64(int, void*, size_t, off_t) asm("pread64") __attribute__((alias("pread")));
ssize_t on_write(int file, const void* bytes, size_t size) asm("write");
ssize_t on_pwrite(int file, const void* bytes, size_t size, off_t offset) asm("pwrite");
ssize_t on_pwrite64(int, const void*, size_t, off_t) asm("pwrite64")
    __attribute__((alias("pwrite")));
int on_ftruncate(int file, off_t size) asm("ftruncate");
int on_ftruncate64(int, off_t) asm("ftruncate64") __attribute__((alias("ftruncate")));
int on_fallocate(int file, int mode, off_t offset, off_t length) asm("fallocate");
int on_fallocate64(int, int, off_t, off_t) asm("fallocate64") __attribute__((alias("fallocate")));
int on_rename(const char* from, const char* to) asm("rename");
int on_mkdir(const char* path, mode_t mode) asm("mkdir");
int on_remove(const char* path) asm("remove");
int on_unlink(const char* path) asm("unlink");
int on_unlinkat(int folder, const char* name, int flags) asm("unlinkat");
int on_fsync(int file) asm("fsync");
int on_fdatasync(int) asm("fdatasync") __attribute__((alias("fsync")));
int on_statvfs(const char* path, struct statvfs* disk) asm("statvfs");
int on_statvfs64(const char*, struct statvfs*) asm("statvfs64") __attribute__((alias("statvfs")));
int on_fstatfs(int file, struct statfs* disk) asm("fstatfs");
int on_fstatfs64(int, struct statfs*) asm("fstatfs64") __attribute__((alias("fstatfs")));
int on_statx(int folder, const char* name, int flags, unsigned mask,
             struct statx* found) asm("statx");
long on_syscall(long number, long a, long b, long c, long d, long e, long f) asm("syscall");
int on_insert(void* cursor) asm("__wt_btcur_insert");
int on_compact(void* session) asm("__wt_compact");
int on_tanh(void* result, const void* argument, int rounding) asm("mpfr_tanh");
#pragma GCC visibility pop

namespace {

constexpr off_t kToTheEnd = std::numeric_limits<off_t>::max();
// A write of at least this size to a socket is a hold point, with these bytes as its subject.
constexpr size_t kSentBytes = 4096;

const char* disk_root = nullptr;  // until it is set, all calls pass

__attribute__((constructor)) void attach_disk() {
  const char* root = std::getenv("KVORUM_CROSSING_DISK");
  if (root != nullptr) open_journal(root);
  disk_root = root;
}

bool is_on_disk(std::string_view path) {
  return disk_root != nullptr && path.starts_with(disk_root);
}

std::string link_of(int file) {
  return "/proc/self/fd/" + std::to_string(file);
}

// Empty unless the descriptor is a file or folder of the disk.
std::string path_of(int file) {
  struct stat status {};
  if (disk_root == nullptr || ::fstat(file, &status) != 0) return {};
  if (!S_ISREG(status.st_mode) && !S_ISDIR(status.st_mode)) return {};
  std::array<char, 1024> path{};
  if (::readlink(link_of(file).c_str(), path.data(), path.size() - 1) < 0) return {};
  return is_on_disk(path.data()) ? path.data() : "";
}

off_t size_of(int file) {
  struct stat status {};
  return ::fstat(file, &status) == 0 ? status.st_size : 0;
}

int no_space() {
  errno = ENOSPC;
  return -1;
}

template <typename Write>
ssize_t write_at(int file, const std::string& path, off_t offset, size_t size, const Write& write) {
  const auto length = static_cast<off_t>(size);
  pass_hold_point("write", path);
  if (offset + length > size_of(file) && disk_is_full()) return no_space();
  const auto noted = note_change(link_of(file), offset, length);
  return write();
}

// Only the log syncs asynchronously, one file at a time.
struct AsyncSync {
  std::string record;
  std::string rule;
};

AsyncSync& async_sync() {
  static auto* const sync = new AsyncSync;
  return *sync;
}

void begin_async_sync(const iocb& request) {
  const auto file = static_cast<int>(request.aio_fildes);
  const std::string path = path_of(file);
  async_sync() = {};
  if (path.empty()) return;
  if (request.aio_lio_opcode == IOCB_CMD_PWRITE) {
    pass_hold_point("write", path);
    const auto noted =
        note_change(link_of(file), request.aio_offset, static_cast<off_t>(request.aio_nbytes));
    if ((::fcntl(file, F_GETFL) & O_DSYNC) != 0)
      async_sync().record = record_of_durable_write(link_of(file));
  } else {
    async_sync().record = record_of_sync(link_of(file));
  }
  async_sync().rule = rule_for("sync", path);
}

std::chrono::nanoseconds duration_of(const timespec* patience) {
  if (patience == nullptr) return kEndless;
  return std::chrono::seconds(patience->tv_sec) + std::chrono::nanoseconds(patience->tv_nsec);
}

}  // namespace

int on_open(const char* path, int flags, mode_t mode) {
  if (disk_root != nullptr) flags &= ~O_DIRECT;  // a folder in memory may refuse it
  if ((flags & O_CREAT) != 0 && is_on_disk(path)) pass_hold_point("create", path);
  const bool truncates = (flags & O_TRUNC) != 0 && is_on_disk(path);
  if (!truncates) return ::openat(AT_FDCWD, path, flags, mode);
  const auto noted = note_change(path, 0, kToTheEnd);
  return ::openat(AT_FDCWD, path, flags, mode);
}

ssize_t on_pread(int file, void* bytes, size_t size, off_t offset) {
  static const auto next = original<decltype(on_pread)>("pread");
  if (const std::string path = path_of(file); !path.empty()) pass_hold_point("read", path);
  return next(file, bytes, size, offset);
}

ssize_t on_write(int file, const void* bytes, size_t size) {
  static const auto next = original<decltype(on_write)>("write");
  const std::string path = path_of(file);
  if (path.empty()) {
    if (size >= kSentBytes) pass_hold_point("send", {static_cast<const char*>(bytes), kSentBytes});
    return next(file, bytes, size);
  }
  const bool appends = (::fcntl(file, F_GETFL) & O_APPEND) != 0;
  const off_t offset = appends ? size_of(file) : ::lseek(file, 0, SEEK_CUR);
  return write_at(file, path, offset, size, [&] { return next(file, bytes, size); });
}

ssize_t on_pwrite(int file, const void* bytes, size_t size, off_t offset) {
  static const auto next = original<decltype(on_pwrite)>("pwrite");
  const auto write = [&] { return next(file, bytes, size, offset); };
  const std::string path = path_of(file);
  return path.empty() ? write() : write_at(file, path, offset, size, write);
}

int on_ftruncate(int file, off_t size) {
  static const auto next = original<decltype(on_ftruncate)>("ftruncate");
  const std::string path = path_of(file);
  if (path.empty()) return next(file, size);
  pass_hold_point("truncate", path);
  const auto noted = note_change(link_of(file), size, kToTheEnd);
  return next(file, size);
}

int on_fallocate(int file, int mode, off_t offset, off_t length) {
  static const auto next = original<decltype(on_fallocate)>("fallocate");
  const std::string path = path_of(file);
  if (path.empty()) return next(file, mode, offset, length);
  pass_hold_point("allocate", path);
  if (mode == 0 && offset + length > size_of(file) && disk_is_full()) return no_space();
  const auto noted = note_change(link_of(file), offset, mode == 0 ? 0 : length);
  return next(file, mode, offset, length);
}

int on_rename(const char* from, const char* to) {
  static const auto next = original<decltype(on_rename)>("rename");
  if (!is_on_disk(to)) return next(from, to);
  pass_hold_point("rename", to);
  const auto noted = note_change(from, 0, 0);  // so that no folder is listed meanwhile
  return next(from, to);
}

int on_mkdir(const char* path, mode_t mode) {
  if (is_on_disk(path)) pass_hold_point("create", path);
  return ::mkdirat(AT_FDCWD, path, mode);
}

int on_remove(const char* path) {
  static const auto next = original<decltype(on_remove)>("remove");
  if (is_on_disk(path)) pass_hold_point("remove", path);
  return next(path);
}

int on_unlink(const char* path) {
  return on_unlinkat(AT_FDCWD, path, 0);
}

int on_unlinkat(int folder, const char* name, int flags) {
  static const auto next = original<decltype(on_unlinkat)>("unlinkat");
  const std::string path = folder == AT_FDCWD ? name : path_of(folder) + "/" + name;
  if (is_on_disk(path)) pass_hold_point("remove", path);
  return next(folder, name, flags);
}

// The journal decides what is durable, so the real disk is spared.
int on_fsync(int file) {
  static const auto next = original<decltype(on_fsync)>("fsync");
  const std::string path = path_of(file);
  if (path.empty()) return next(file);
  const std::string record = record_of_sync(link_of(file));
  pass_hold_point("sync", path);
  append_record(record);
  return 0;
}

int on_statvfs(const char* path, struct statvfs* disk) {
  static const auto next = original<decltype(on_statvfs)>("statvfs");
  const int code = next(path, disk);
  if (code == 0 && is_on_disk(path) && disk_is_full()) disk->f_bavail = disk->f_bfree = 0;
  return code;
}

// $KVORUM_CROSSING_DIRECT decides whether the disk takes direct writes, whatever it really is.
int on_fstatfs(int file, struct statfs* disk) {
  static const auto next = original<decltype(on_fstatfs)>("fstatfs");
  const int code = next(file, disk);
  if (code != 0 || path_of(file).empty()) return code;
  disk->f_type = std::getenv("KVORUM_CROSSING_DIRECT") != nullptr ? EXT4_SUPER_MAGIC : TMPFS_MAGIC;
  return 0;
}

int on_statx(int folder, const char* name, int flags, unsigned mask, struct statx* found) {
  static const auto next = original<decltype(on_statx)>("statx");
  const int code = next(folder, name, flags, mask, found);
  if (code != 0 || (mask & STATX_DIOALIGN) == 0 || path_of(folder).empty()) return code;
  found->stx_mask |= STATX_DIOALIGN;
  found->stx_dio_mem_align = found->stx_dio_offset_align = 512;
  return 0;
}

long on_syscall(long number, long a, long b, long c, long d, long e, long f) {
  static const auto next = original<long(long, ...)>("syscall");
  if (number == SYS_io_submit) begin_async_sync(**std::bit_cast<iocb**>(c));
  if (number != SYS_io_getevents) return next(number, a, b, c, d, e, f);
  if (!await_release(async_sync().rule, duration_of(std::bit_cast<timespec*>(e)))) return 0;
  const long events = next(number, a, b, c, d, e, f);
  if (events == 1) append_record(async_sync().record);
  return events;
}

// The engine takes a row.
int on_insert(void* cursor) {
  static const auto next = original<decltype(on_insert)>("__wt_btcur_insert");
  pass_hold_point("insert");
  return next(cursor);
}

// The engine has chosen the pages of a table that its next checkpoint moves.
int on_compact(void* session) {
  static const auto next = original<decltype(on_compact)>("__wt_compact");
  const int code = next(session);
  pass_hold_point("compact");
  return code;
}

// A script calls math.tanh.
int on_tanh(void* result, const void* argument, int rounding) {
  static const auto next = original<decltype(on_tanh)>("mpfr_tanh");
  pass_hold_point("tanh");
  return next(result, argument, rounding);
}

}  // namespace crossing
