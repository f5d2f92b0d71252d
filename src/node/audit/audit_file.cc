#include "node/audit/audit_file.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include "node/audit/audit_line.h"
#include "storage/store/store_folder.h"

namespace kvorum::server {
namespace {

// More than is written between two syncs.
constexpr off_t kAuditTailBytesMax = 16 << 20;
constexpr int kAuditPipeWaitMs = 1000;

}  // namespace

Status AuditFile::failure(std::string_view action) const {
  return fail("audit.file: can't {} {}: {}", action, path_, net::errno_text(errno));
}

Status AuditFile::open() {
  net::Fd fd(::open(path_.c_str(),
                    O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, 0600));
  if (!fd.valid()) return failure("open");
  fd_ = std::move(fd);
  begun_bytes_ = 0;
  // This fails for a folder such as /dev, where no file was created.
  static_cast<void>(storage::sync_path(std::filesystem::path(path_).parent_path() / "."));
  return ok();
}

Result<std::string> AuditFile::recover() {
  if (Status s = open(); !s) return tl::unexpected(s.error());
  const off_t size = lseek(fd_.get(), 0, SEEK_END);
  if (size <= 0) return std::string();
  const off_t wanted = std::min(size, kAuditTailBytesMax);
  std::string tail(static_cast<size_t>(wanted), '\0');
  const net::Fd reader(::open(path_.c_str(), O_RDONLY | O_CLOEXEC));
  if (!reader.valid() || pread(reader.get(), tail.data(), tail.size(), size - wanted) < 0) {
    return tl::unexpected(failure("read").error());
  }
  unsynced_ = true;
  const std::string_view torn = std::string_view(tail).substr(tail.rfind('\n') + 1);
  const bool is_ours = kAuditLineStart.starts_with(torn.substr(0, kAuditLineStart.size()));
  if (torn.empty() || (is_ours && cut_off(torn.size()))) return tail;
  std::string_view end = "\n";
  return append(end).map([&tail] { return std::move(tail); });
}

bool AuditFile::cut_off(size_t bytes) {
  const off_t kept = lseek(fd_.get(), 0, SEEK_END) - static_cast<off_t>(bytes);
  return kept >= 0 && ftruncate(fd_.get(), kept) == 0;
}

Status AuditFile::follow_path() {
  struct stat named {};
  struct stat held {};
  const bool same = stat(path_.c_str(), &named) == 0 && fstat(fd_.get(), &held) == 0 &&
                    named.st_dev == held.st_dev && named.st_ino == held.st_ino;
  if (same) return ok();
  earlier_sync_ = sync();
  return open();
}

// Records that wait are lost at a stop, and a full disk is when operators act. So they may take a
// little of what is kept for writes, too little to stop those.
Status AuditFile::claim_room(uint64_t bytes) {
  if (lseek(fd_.get(), 0, SEEK_CUR) < 0) return ok();  // a pipe takes no room
  const Status fits = room_->check(path_, bytes);
  const DiskSpace disk = fits ? DiskSpace() : disk_space(path_.c_str()).value_or(DiskSpace());
  if (!fits && (borrowed_bytes_ + bytes > disk.unit() / 8 || disk.free < disk.floor() + bytes)) {
    return fail("audit.file: {}", fits.error().message);
  }
  borrowed_bytes_ = fits ? 0 : borrowed_bytes_ + bytes;
  return ok();
}

Status AuditFile::append(std::string_view& lines) {
  if (Status s = follow_path(); !s) return s;
  if (Status s = claim_room(lines.size()); !s) return s;
  while (!lines.empty()) {
    const ssize_t written =
        write(fd_.get(), lines.data() + begun_bytes_, lines.size() - begun_bytes_);
    if (written < 0) {
      pollfd room{fd_.get(), POLLOUT, 0};
      if (errno == EINTR || (errno == EAGAIN && poll(&room, 1, kAuditPipeWaitMs) == 1)) continue;
      Status failed = failure("write to");
      if (begun_bytes_ > 0 && cut_off(begun_bytes_)) begun_bytes_ = 0;
      return failed;
    }
    unsynced_ = true;
    begun_bytes_ += static_cast<size_t>(written);
    const size_t whole = lines.substr(0, begun_bytes_).rfind('\n') + 1;
    lines.remove_prefix(whole);
    begun_bytes_ -= whole;
  }
  return ok();
}

Status AuditFile::sync() {
  // EINVAL: a pipe or a terminal.
  if (!std::exchange(unsynced_, false) || fdatasync(fd_.get()) == 0 || errno == EINVAL) {
    return std::exchange(earlier_sync_, ok());
  }
  return failure("sync");
}

}  // namespace kvorum::server
