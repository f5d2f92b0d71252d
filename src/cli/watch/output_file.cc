#include "cli/watch/output_file.h"

#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <filesystem>
#include <vector>

#include "base/file_access.h"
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

bool is_in_group(uid_t user, gid_t group) {
  const passwd* account = ::getpwuid(user);
  if (account == nullptr) return false;
  int count = NGROUPS_MAX;
  std::vector<gid_t> groups(NGROUPS_MAX, account->pw_gid);
  ::getgrouplist(account->pw_name, account->pw_gid, groups.data(), &count);
  return std::ranges::find(groups, group) != groups.end();
}

// Tries it with an empty file, because capabilities, namespaces and the file system all matter.
Result<bool> replacement_keeps_readers(const std::string& path, const struct stat& info) {
  std::string name = path + ".XXXXXX";
  const net::Fd trial(::mkostemp(name.data(), O_CLOEXEC));
  if (!trial.valid()) return fail("{}: {}", name, net::errno_text(errno));
  const CopiedAccess copied = copy_access(path, info, trial.get());
  ::unlink(name.c_str());
  if (!copied.acl || !copied.mode) return false;
  const bool group_reads = (info.st_mode & S_IRGRP) != 0;
  const bool others_read = (info.st_mode & S_IROTH) != 0;
  if (!copied.group && group_reads != others_read) return false;
  return copied.owner || info.st_uid == 0 ||
         (group_reads && (others_read || is_in_group(info.st_uid, info.st_gid)));
}

}  // namespace

std::string real_output_path(const std::string& path) {
  constexpr int kLinksMax = 40;
  std::error_code error;
  std::filesystem::path target = path;
  // The kernel reports another error for a link that it refuses to follow.
  const bool is_missing = ::access(path.c_str(), F_OK) != 0 && errno == ENOENT;
  for (int links = 0; is_missing && links < kLinksMax; ++links) {
    const std::filesystem::path next = std::filesystem::read_symlink(target, error);
    if (error) break;
    target = target.parent_path() / next;
  }
  const std::filesystem::path real = std::filesystem::canonical(target, error);
  return (error ? target : real).string();
}

bool is_replaceable(const std::string& path) {
  std::error_code ignored;
  const std::filesystem::path folder = std::filesystem::absolute(path, ignored).parent_path();
  if (::access(folder.c_str(), W_OK) != 0) return false;
  struct statx file {};
  return ::statx(AT_FDCWD, path.c_str(), 0, 0, &file) != 0 ||
         (file.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0;
}

Status write_output_file(const std::string& path, std::string_view text) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) return replace_file(path, text);
  if (!is_replaceable(path)) return overwrite(path, text);
  const Result<bool> keeps_readers = replacement_keeps_readers(path, info);
  if (!keeps_readers) return tl::unexpected(keeps_readers.error());
  if (*keeps_readers) return replace_file(path, text);
  if (::access(path.c_str(), W_OK) == 0) return overwrite(path, text);
  return fail("{}: a new file would lock out its owner or group; let this user write to it", path);
}

}  // namespace kvorum::cli
