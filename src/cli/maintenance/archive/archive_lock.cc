#include "cli/maintenance/archive/archive_lock.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <cerrno>

namespace kvorum::maintenance::archive {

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
  remove_leftovers(archive_);
  return ok();
}

}  // namespace kvorum::maintenance::archive
