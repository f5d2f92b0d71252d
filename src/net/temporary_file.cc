#include "net/temporary_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

#include "base/file_access.h"

namespace kvorum::net {

Result<TemporaryFile> TemporaryFile::create(const std::string& folder) {
  Fd file(::open(folder.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600));
  if (file.valid()) return TemporaryFile(std::move(file));
  // Some file systems only have files with names.
  std::string path = folder + "/spool-XXXXXX";
  file = Fd(::mkostemp(path.data(), O_CLOEXEC));
  if (file.valid() && ::unlink(path.c_str()) == 0) return TemporaryFile(std::move(file));
  return fail("{}", errno_text(errno));
}

Result<TemporaryFile> TemporaryFile::create_like(const std::string& path,
                                                 const std::string& model) {
  ::unlink(path.c_str());
  Fd file(::open(path.c_str(), O_CREAT | O_EXCL | O_RDWR | O_CLOEXEC, 0600));
  if (!file.valid()) return fail("{}", errno_text(errno));
  struct stat info {};
  if (::stat(model.c_str(), &info) == 0 && S_ISREG(info.st_mode))
    copy_access(model, info, file.get());
  return TemporaryFile(std::move(file));
}

Status TemporaryFile::write(uint64_t offset, std::string_view bytes) const {
  while (!bytes.empty()) {
    const ssize_t count =
        ::pwrite(file_.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (count <= 0) return fail("{}", errno_text(errno));
    bytes.remove_prefix(static_cast<size_t>(count));
    offset += static_cast<uint64_t>(count);
  }
  return ok();
}

Status TemporaryFile::read(uint64_t offset, std::span<char> bytes) const {
  const ssize_t count =
      ::pread(file_.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
  if (count == std::ssize(bytes)) return ok();
  return fail("{}", errno_text(count < 0 ? errno : EIO));
}

Status TemporaryFile::write_out() const {
  constexpr unsigned kSteadily = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE;
  if (::sync_file_range(file_.get(), 0, 0, kSteadily) == 0 || errno == ENOSYS) return ok();
  return fail("{}", errno_text(errno));
}

Status TemporaryFile::sync() const {
  return ::fsync(file_.get()) == 0 ? ok() : fail("{}", errno_text(errno));
}

void TemporaryFile::discard(uint64_t offset, uint64_t bytes) const {
  ::fallocate(file_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, static_cast<off_t>(offset),
              static_cast<off_t>(bytes));
}

}  // namespace kvorum::net
