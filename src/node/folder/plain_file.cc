#include "node/folder/plain_file.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>

namespace kvorum::server {

Result<net::Fd> open_plain_file(const std::string& path, int flags, mode_t mode) {
  net::Fd file(::open(path.c_str(), flags | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, mode));
  if (!file.valid() && errno == ENOENT) return file;
  struct stat info {};
  const bool opened = file.valid() && fstat(file.get(), &info) == 0;
  if (opened && S_ISREG(info.st_mode)) return file;
  // The errors of open(2) for links, and for pipes without a reader.
  if (opened || errno == ELOOP || errno == ENXIO) {
    return fail("{} is not a plain file, but a link or something else: remove it", path);
  }
  return fail("can't open {}: {}", path, net::errno_text(errno));
}

bool path_exists(const std::string& path) {
  std::error_code error;
  return std::filesystem::exists(path, error);
}

Status remove_if_there(const std::string& path) {
  std::error_code error;
  std::filesystem::remove(path, error);
  if (error) return fail("can't remove {}: {}", path, error.message());
  return ok();
}

}  // namespace kvorum::server
