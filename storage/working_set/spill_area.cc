#include "storage/working_set/spill_area.h"

#include <sys/mman.h>

#include <algorithm>
#include <iterator>

#include "base/file_memory.h"

namespace kvorum::storage {
namespace {

constexpr size_t kSpillFileBytes = 16 << 20;
constexpr uint64_t kSpillLeavesBytesMax = 256 << 20;

}  // namespace

SpillArea::~SpillArea() {
  for (const auto& [address, file] : files_) ::munmap(file.memory, file.bytes);
}

// It leaves the room for writing back both the rows in memory and the spilled rows.
bool SpillArea::add_file(size_t bytes, uint64_t memory_bytes) {
  if (folder_.empty()) return false;
  uint64_t spare_bytes = std::min(memory_bytes, kSpillLeavesBytesMax) + bytes;
  for (const auto& [address, file] : files_) spare_bytes += file.bytes;
  char* const memory = map_file_memory(folder_.c_str(), bytes, spare_bytes);
  if (memory == nullptr) return false;
  // The content stays in the file. Only the pages that are used again come back.
  for (const auto& [address, file] : files_) ::madvise(file.memory, file.bytes, MADV_DONTNEED);
  open_ = &(files_[memory] = {memory, bytes});
  return true;
}

void* SpillArea::allocate(size_t bytes, uint64_t memory_bytes) {
  if (refused_bytes_ > 0) {
    refused_bytes_ -= std::min(refused_bytes_, bytes);
    return nullptr;
  }
  const bool fits = open_ != nullptr && open_->bytes - open_->filled >= bytes;
  if (!fits && !add_file(std::max(bytes, kSpillFileBytes), memory_bytes)) {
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
