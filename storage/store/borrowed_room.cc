#include "storage/store/borrowed_room.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <mutex>

namespace kvorum::storage {
namespace {

constexpr size_t kBorrowedPartBytes = 1 << 20;

// Calls `visit(part, skipped)` with each piece of `parts` within the range, and its distance from
// `offset`.
template <class Visit>
void for_each_overlap(std::map<uint64_t, std::string>& parts, uint64_t offset, size_t bytes,
                      const Visit& visit) {
  auto part = parts.lower_bound(offset - offset % kBorrowedPartBytes);
  for (; part != parts.end() && part->first < offset + bytes; ++part) {
    const uint64_t from = std::max(part->first, offset);
    const uint64_t to = std::min(part->first + part->second.size(), offset + bytes);
    if (from >= to) continue;
    visit(std::span(part->second).subspan(from - part->first, to - from), from - offset);
  }
}

}  // namespace

void BorrowedRoom::opened(int file) {
  const std::unique_lock alone(mutex_);
  files_[file] = {};
}

void BorrowedRoom::closes(int file) {
  const std::unique_lock alone(mutex_);
  files_.erase(file);
}

bool BorrowedRoom::borrow() {
  const std::unique_lock alone(mutex_);
  for (auto& [file, open] : files_) {
    if (borrow_from(file, open)) return has_parts_ = true;
  }
  return false;
}

bool BorrowedRoom::borrow_from(int file, Lender& open) {
  struct stat info {};
  if (::fstat(file, &info) != 0 || info.st_nlink != 0) return false;
  const auto offset = static_cast<off_t>(open.borrowed_to);
  std::string part(kBorrowedPartBytes, '\0');
  const ssize_t count = ::pread(file, part.data(), part.size(), offset);
  if (count <= 0 || (offset + count < info.st_size && count != std::ssize(part))) return false;
  if (::fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset, count) != 0)
    return false;
  part.resize(static_cast<size_t>(count));
  open.parts.emplace(open.borrowed_to, std::move(part));
  open.borrowed_to += kBorrowedPartBytes;
  return true;
}

ssize_t BorrowedRoom::write(int file, uint64_t offset, std::span<const char> bytes) {
  const auto write_to_disk = [&] {
    return ::pwrite(file, bytes.data(), bytes.size(), static_cast<off_t>(offset));
  };
  if (const std::shared_lock shared(mutex_); !has_parts_) return write_to_disk();
  const std::unique_lock alone(mutex_);
  const ssize_t count = write_to_disk();
  if (count <= 0) return count;
  for_each_overlap(files_.at(file).parts, offset, static_cast<size_t>(count),
                   [bytes](std::span<char> part, size_t skipped) {
                     std::ranges::copy(bytes.subspan(skipped, part.size()), part.begin());
                   });
  return count;
}

void BorrowedRoom::complete(int file, uint64_t offset, std::span<char> read) {
  const std::shared_lock shared(mutex_);
  if (!has_parts_) return;
  for_each_overlap(files_.at(file).parts, offset, read.size(),
                   [read](std::span<char> part, size_t skipped) {
                     std::ranges::copy(part, read.subspan(skipped).begin());
                   });
}

}  // namespace kvorum::storage
