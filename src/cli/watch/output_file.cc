#include "cli/watch/output_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "base/replace_file.h"
#include "net/fd.h"

namespace kvorum::cli {

namespace {

// The room is reserved first, so that a full disk leaves the old text.
Status overwrite(const std::string& path, std::string_view text) {
  const auto failure = [&path] { return fail("{}: {}", path, net::errno_text(errno)); };
  const net::Fd file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  if (!file.valid()) return failure();
  const auto size = static_cast<off_t>(text.size());
  if (size > 0 && ::fallocate(file.get(), FALLOC_FL_KEEP_SIZE, 0, size) != 0 &&
      errno != EOPNOTSUPP) {
    return failure();
  }
  while (!text.empty()) {
    const ssize_t written = ::write(file.get(), text.data(), text.size());
    if (written < 0) return failure();
    text.remove_prefix(static_cast<size_t>(written));
  }
  if (::ftruncate(file.get(), size) != 0 || ::fsync(file.get()) != 0) return failure();
  return ok();
}

}  // namespace

bool is_replaceable(const std::string& path) {
  std::error_code ignored;
  const std::filesystem::path folder = std::filesystem::absolute(path, ignored).parent_path();
  if (::access(folder.c_str(), W_OK) != 0) return false;
  struct statx file {};
  return ::statx(AT_FDCWD, path.c_str(), 0, 0, &file) != 0 ||
         (file.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0;
}

Status write_output_file(const std::string& path, std::string_view text) {
  const bool in_place = ::access(path.c_str(), F_OK) == 0 && !is_replaceable(path);
  return in_place ? overwrite(path, text) : replace_file(path, text);
}

}  // namespace kvorum::cli
