#include "storage/working_set/spill_area.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <iterator>

#include "base/disk.h"

namespace kvorum::storage {
namespace {

constexpr size_t kSpillFileBytes = 16 << 20;
// Left for the log, and for writing the changes back.
constexpr uint64_t kSpillLeavesBytes = 256 << 20;

// The blocks are reserved first, because a write to a mapped hole on a full disk raises SIGBUS.
char* map_new_file(const std::string& folder, size_t bytes) {
  const int file = ::open(folder.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
  if (file < 0) return nullptr;
  void* memory = MAP_FAILED;
  if (::fallocate(file, 0, 0, static_cast<off_t>(bytes)) == 0) {
    memory = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  }
  ::close(file);
  return memory == MAP_FAILED ? nullptr : static_cast<char*>(memory);
}

}  // namespace

SpillArea::~SpillArea() {
  for (const auto& [address, file] : files_) ::munmap(file.memory, file.bytes);
}

bool SpillArea::add_file(size_t bytes) {
  uint64_t needed = kSpillLeavesBytes + bytes;
  for (const auto& [address, file] : files_) needed += file.bytes;
  if (folder_.empty() || free_disk_bytes(folder_).value_or(needed) < needed) return false;
  char* const memory = map_new_file(folder_, bytes);
  if (memory == nullptr) return false;
  // The content stays in the file. Only the pages that are used again come back.
  for (const auto& [address, file] : files_) ::madvise(file.memory, file.bytes, MADV_DONTNEED);
  open_ = &(files_[memory] = {memory, bytes});
  return true;
}

void* SpillArea::allocate(size_t bytes) {
  if (refused_bytes_ > 0) {
    refused_bytes_ -= std::min(refused_bytes_, bytes);
    return nullptr;
  }
  const bool fits = open_ != nullptr && open_->bytes - open_->filled >= bytes;
  if (!fits && !add_file(std::max(bytes, kSpillFileBytes))) {
    refused_bytes_ = kSpillFileBytes;
    return nullptr;
  }
  ++open_->allocations;
  return open_->memory + std::exchange(open_->filled, open_->filled + bytes);
}

void SpillArea::release(const void* memory) {
  const auto found = std::prev(files_.upper_bound(static_cast<const char*>(memory)));
  File& file = found->second;
  if (--file.allocations > 0) return;
  if (&file == open_) open_ = nullptr;
  ::munmap(file.memory, file.bytes);
  files_.erase(found);
}

}  // namespace kvorum::storage
