#include "cli/maintenance/archive/archive_lock.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <optional>

#include "config/read_file.h"

namespace kvorum::maintenance::archive {
namespace {

struct LockOrigin {
  std::string text;
  bool modified_before_creation = false;
};

// Nothing: see errno.
std::optional<LockOrigin> origin_of(const std::string& path) {
  struct statx file {};
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME | STATX_MTIME, &file) != 0) {
    return std::nullopt;
  }
  if ((file.stx_mask & STATX_BTIME) == 0) file.stx_btime = {};
  const std::pair created(file.stx_btime.tv_sec, file.stx_btime.tv_nsec);
  return LockOrigin{
      fmt::format("inode {}\ncreated {}.{:09}\n", file.stx_ino, created.first, created.second),
      std::pair(file.stx_mtime.tv_sec, file.stx_mtime.tv_nsec) < created};
}

// A full disk leaves the file empty, which also stands for an original.
void mark_as_original(const std::string& path, int file) {
  const std::optional<LockOrigin> origin = origin_of(path);
  if (!origin || ::ftruncate(file, 0) != 0) return;
  if (::write(file, origin->text.data(), origin->text.size()) > 0) ::fsync(file);
}

}  // namespace

bool is_copy(const fs::path& archive) {
  const std::string path = archive / kLockName;
  const std::optional<LockOrigin> origin = origin_of(path);
  if (!origin) return errno == ENOENT;
  const std::string text = config::read_file(path).value_or("");
  // Older archivers leave the file empty. rclone gives a copy the original's modification time.
  return text.empty() ? origin->modified_before_creation : text != origin->text;
}

bool ArchiveLock::is_held() const {
  struct stat held {};
  struct stat named {};
  return file_.valid() && ::fstat(file_.get(), &held) == 0 &&
         ::stat((archive_ / kLockName).c_str(), &named) == 0 && held.st_dev == named.st_dev &&
         held.st_ino == named.st_ino;
}

Status ArchiveLock::take() {
  file_ = net::Fd();
  const std::string path = archive_ / kLockName;
  net::Fd file(::open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!file.valid() || ::flock(file.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return fail("can't lock {}: {}", path, net::errno_text(errno));
    return fail("another archiver writes to {}; this one takes over when that ends",
                archive_.string());
  }
  file_ = std::move(file);
  mark_as_original(path, file_.get());
  remove_leftovers(archive_);
  return ok();
}

}  // namespace kvorum::maintenance::archive
