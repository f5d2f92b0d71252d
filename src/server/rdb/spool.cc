#include "server/rdb/spool.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <utility>

namespace kvorum::server {

Spool::Spool(const std::string& folder, std::function<Status(uint64_t bytes)> may_grow)
    : may_grow_(std::move(may_grow)),
      file_(::open(folder.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600)) {
  if (file_.valid()) return;
  // Some file systems only have files with names.
  std::string path = folder + "/spool-XXXXXX";
  file_ = net::Fd(::mkostemp(path.data(), O_CLOEXEC));
  if (file_.valid() && ::unlink(path.c_str()) == 0) return;
  status_ = fail("can't create a temporary file in {}: {}", folder, net::errno_text(errno));
}

bool Spool::spill() {
  constexpr size_t kBufferBytes = 1 << 20;
  return buffer_.size() < kBufferBytes ? status_.has_value() : flush().has_value();
}

void Spool::overwrite(uint64_t offset, std::string_view bytes) {
  if (offset < written_) return write_at(offset, bytes);
  buffer_.replace(offset - written_, bytes.size(), bytes);
}

Status Spool::flush() {
  if (status_) status_ = may_grow_(buffer_.size());
  write_at(written_, buffer_);
  // A large backlog of dirty pages would delay the syncs of the write-ahead log.
  constexpr unsigned kSteadily = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE;
  if (status_ && ::sync_file_range(file_.get(), 0, 0, kSteadily) != 0 && errno != ENOSYS) {
    status_ = fail("can't write a temporary file: {}", net::errno_text(errno));
  }
  written_ += buffer_.size();
  buffer_.clear();
  return status_;
}

void Spool::write_at(uint64_t offset, std::string_view bytes) {
  while (status_ && !bytes.empty()) {
    const ssize_t count =
        ::pwrite(file_.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (count <= 0) {
      status_ = fail("can't write a temporary file: {}", net::errno_text(errno));
      return;
    }
    bytes.remove_prefix(static_cast<size_t>(count));
    offset += static_cast<uint64_t>(count);
  }
}

Result<std::string> Spool::read(uint64_t offset, size_t bytes) const {
  std::string data(bytes, '\0');
  const ssize_t count = ::pread(file_.get(), data.data(), bytes, static_cast<off_t>(offset));
  if (count == static_cast<ssize_t>(bytes)) return data;
  return fail("can't read a temporary file: {}", net::errno_text(count < 0 ? errno : EIO));
}

}  // namespace kvorum::server
