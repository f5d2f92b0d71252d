#include "base/file_access.h"

#include <linux/limits.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>

namespace kvorum {

namespace {

bool copy_attribute(const std::string& path, const char* name, int to_fd) {
  std::string value(XATTR_SIZE_MAX, '\0');
  const ssize_t bytes = ::getxattr(path.c_str(), name, value.data(), value.size());
  if (bytes >= 0) return ::fsetxattr(to_fd, name, value.data(), static_cast<size_t>(bytes), 0) == 0;
  if (errno != ENODATA) return errno == ENOTSUP;
  // The new file may have inherited the attribute from its folder.
  return ::fgetxattr(to_fd, name, nullptr, 0) < 0 || ::fremovexattr(to_fd, name) == 0;
}

}  // namespace

// The owner comes last, because only the owner may change the rest.
CopiedAccess copy_access(const std::string& path, const struct stat& info, int to_fd) {
  CopiedAccess copied;
  (void)!::fchown(to_fd, static_cast<uid_t>(-1), info.st_gid);
  copied.acl = copy_attribute(path, "system.posix_acl_access", to_fd);
  copied.mode = ::fchmod(to_fd, info.st_mode & 07777) == 0;
  copy_attribute(path, "security.selinux", to_fd);
  (void)!::fchown(to_fd, info.st_uid, static_cast<gid_t>(-1));
  struct stat result {};
  if (::fstat(to_fd, &result) != 0) return copied;
  copied.owner = result.st_uid == info.st_uid;
  copied.group = result.st_gid == info.st_gid;
  return copied;
}

}  // namespace kvorum
