#include "storage/store/overlaid_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/disk.h"

namespace kvorum::storage {
namespace {

constexpr uint64_t kGivenPartBytes = 1 << 20;

}  // namespace

// Here and in write(), the flag is checked twice, because give_room() may make a hole meanwhile.
ssize_t OverlaidFile::read(uint64_t offset, std::span<char> into) {
  if (!holds_.load()) {
    const ssize_t count =
        ::pread(descriptor_, into.data(), into.size(), static_cast<off_t>(offset));
    if (!holds_.load()) return count;
  }
  const std::lock_guard alone(mutex_);
  return read_with_parts(offset, into);
}

ssize_t OverlaidFile::write(uint64_t offset, std::span<const char> bytes) {
  if (!holds_.load()) {
    const ssize_t count = write_to_disk(offset, bytes);
    if (!holds_.load()) return count;
  }
  std::unique_lock alone(mutex_);
  const ssize_t count = write_to_disk(offset, bytes);
  if (count > 0) parts_.forget(offset, offset + static_cast<uint64_t>(count));
  if (count >= 0 || !means_full_disk(errno)) return count;
  alone.unlock();
  return hold(offset, bytes);
}

ssize_t OverlaidFile::hold(uint64_t offset, std::span<const char> bytes) {
  const std::lock_guard alone(mutex_);
  holds_.store(true);
  parts_.put(offset, {bytes.begin(), bytes.end()});
  return std::ssize(bytes);
}

off_t OverlaidFile::size() {
  const std::lock_guard alone(mutex_);
  struct stat info {};
  if (::fstat(descriptor_, &info) != 0) return -1;
  return std::max(info.st_size, static_cast<off_t>(parts_.end()));
}

int OverlaidFile::truncate(uint64_t size) {
  const std::lock_guard alone(mutex_);
  parts_.forget(size, UINT64_MAX);
  return ::ftruncate(descriptor_, static_cast<off_t>(size));
}

// Readers get their turn after each part.
int OverlaidFile::flush() {
  while (holds_.load()) {
    const std::lock_guard alone(mutex_);
    if (is_removed()) break;
    if (!parts_.empty()) {
      const auto& [offset, bytes] = parts_.first();
      const ssize_t count = write_to_disk(offset, bytes);
      if (count < 0) return -1;
      parts_.forget(offset, offset + static_cast<uint64_t>(count));
    }
    holds_.store(!parts_.empty());
  }
  return 0;
}

bool OverlaidFile::give_room() {
  if (!is_removed()) return false;
  const std::lock_guard alone(mutex_);
  holds_.store(true);
  std::string part(kGivenPartBytes, '\0');
  const ssize_t count = read_with_parts(given_to_, part);
  if (count <= 0 || ::fallocate(descriptor_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                                static_cast<off_t>(given_to_), count) != 0) {
    return false;
  }
  part.resize(static_cast<size_t>(count));
  parts_.put(given_to_, std::move(part));
  given_to_ += static_cast<uint64_t>(count);
  return true;
}

bool OverlaidFile::is_removed() const {
  struct stat info {};
  return ::fstat(descriptor_, &info) == 0 && info.st_nlink == 0;
}

ssize_t OverlaidFile::write_to_disk(uint64_t offset, std::span<const char> bytes) const {
  return ::pwrite(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(offset));
}

ssize_t OverlaidFile::read_with_parts(uint64_t offset, std::span<char> into) const {
  const ssize_t stored = ::pread(descriptor_, into.data(), into.size(), static_cast<off_t>(offset));
  if (stored < 0) return stored;
  uint64_t end = offset + static_cast<uint64_t>(stored);
  // Parts may lie beyond the end on the disk.
  if (stored == 0) {
    end = std::clamp(parts_.end(), offset, offset + into.size());
    std::ranges::fill(into.first(end - offset), '\0');
  }
  parts_.lay_over(offset, into.first(end - offset));
  return static_cast<ssize_t>(end - offset);
}

}  // namespace kvorum::storage
