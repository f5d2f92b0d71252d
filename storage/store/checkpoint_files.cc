#include "storage/store/checkpoint_files.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include "base/check.h"

namespace kvorum::storage {
namespace {

constexpr size_t kDirectAlignment = 4096;
constexpr size_t kDirectBytesMax = 256 << 10;

bool read_padded(int descriptor, uint64_t offset, std::span<char> into) {
  while (!into.empty()) {
    const ssize_t count = ::pread(descriptor, into.data(), into.size(), static_cast<off_t>(offset));
    if (count == 0) break;
    if (count > 0) {
      into = into.subspan(static_cast<size_t>(count));
      offset += static_cast<uint64_t>(count);
    } else if (errno == EINVAL && (::fcntl(descriptor, F_GETFL) & O_DIRECT) != 0) {
      // The file system needs another alignment.
      if (::fcntl(descriptor, F_SETFL, 0) != 0) return false;
    } else if (errno != EINTR) {
      return false;
    }
  }
  std::ranges::fill(into, '\0');
  return true;
}

}  // namespace

Status CheckpointFiles::add(const std::string& folder, const std::string& name) {
  const std::string path = std::filesystem::path(folder) / name;
  auto opened = std::make_unique<Descriptor>(path, O_RDONLY);
  struct stat info {};
  if (!opened->ok() || ::fstat(opened->number(), &info) != 0) {
    return fail("could not open {}: {}", path, std::strerror(errno));
  }
  // The file may grow later, but the checkpoint only needs what is there now.
  files_.push_back({name, static_cast<uint64_t>(info.st_size)});
  descriptors_.push_back(std::move(opened));
  return ok();
}

void CheckpointFiles::bypass_cache() {
  aligned_.resize(kDirectBytesMax + kDirectAlignment);
  for (const auto& descriptor : descriptors_) ::fcntl(descriptor->number(), F_SETFL, O_DIRECT);
}

bool CheckpointFiles::read_aligned(int descriptor, uint64_t offset, std::span<char> into) {
  void* start = aligned_.data();
  size_t room = aligned_.size();
  auto* const buffer =
      static_cast<char*>(std::align(kDirectAlignment, kDirectBytesMax, start, room));
  while (!into.empty()) {
    const size_t skipped = offset % kDirectAlignment;
    const size_t count = std::min(into.size(), kDirectBytesMax - skipped);
    const size_t blocks = (skipped + count + kDirectAlignment - 1) / kDirectAlignment;
    if (!read_padded(descriptor, offset - skipped, {buffer, blocks * kDirectAlignment}))
      return false;
    std::copy_n(buffer + skipped, count, into.begin());
    into = into.subspan(count);
    offset += count;
  }
  return true;
}

Result<size_t> CheckpointFiles::read(size_t file, uint64_t offset, std::span<char> into) {
  CHECK(file < files_.size());
  if (offset >= files_[file].bytes) return 0;
  into = into.first(std::min<uint64_t>(into.size(), files_[file].bytes - offset));
  const int descriptor = descriptors_[file]->number();
  const bool done = aligned_.empty() ? read_padded(descriptor, offset, into)
                                     : read_aligned(descriptor, offset, into);
  if (!done) return fail("could not read {}: {}", files_[file].name, std::strerror(errno));
  return into.size();
}

}  // namespace kvorum::storage
