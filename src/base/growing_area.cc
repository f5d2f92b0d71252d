#include "base/growing_area.h"

#include <sys/mman.h>
#include <sys/resource.h>

#include <chrono>
#include <cstdint>
#include <thread>

#include "base/check.h"
#include "base/overflow.h"

namespace kvorum {
namespace {

constexpr size_t kAreaAlignment = size_t{1} << 32;
constexpr size_t kPlacesMax = 4096;
constexpr int kAnonymous = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;

// Never replaces another mapping.
bool map_exactly_at(char* address, size_t bytes) {
  void* mapped = mmap(address, bytes, PROT_READ | PROT_WRITE, kAnonymous, -1, 0);
  if (mapped != MAP_FAILED && mapped != address) munmap(mapped, bytes);
  return mapped == address;
}

bool address_space_is_limited() {
  rlimit limit{};
  return getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
}

template <class Attempt>
void insist_on_memory(size_t bytes, const Attempt& attempt) {
  constexpr int kAttempts = 200;
  constexpr std::chrono::milliseconds kPause{50};
  for (int i = 0; i < kAttempts; ++i) {
    if (attempt()) return;
    std::this_thread::sleep_for(kPause);
  }
  die("out of memory: the system refuses {} bytes. Raise the limits of the process (ulimit -d, "
      "ulimit -v), or lower storage.cache_bytes",
      bytes);
}

}  // namespace

GrowingArea::GrowingArea(size_t bytes_max) : bytes_max_(bytes_max) {
  reserved_ = !address_space_is_limited() && reserve();
  if (!reserved_) insist_on_memory(kStepBytes, [this] { return settle_far_away(); });
  grow(kStepBytes);
}

GrowingArea::~GrowingArea() {
  overflow::forget(base_, bytes_);
  munmap(base_, reserved_ ? bytes_max_ : bytes_);
}

// Addresses without access count only against `ulimit -v`.
bool GrowingArea::reserve() {
  void* area = mmap(nullptr, kAreaAlignment + bytes_max_, PROT_NONE, kAnonymous, -1, 0);
  if (area == MAP_FAILED) return false;
  const size_t before = -reinterpret_cast<uintptr_t>(area) % kAreaAlignment;
  base_ = static_cast<char*>(area) + before;
  if (before > 0) munmap(area, before);
  munmap(base_ + bytes_max_, kAreaAlignment - before);
  return true;
}

// Without a reservation, distance keeps the addresses free. The kernel puts new mappings next to
// the others, and a process whose address space is limited never gets halfway down from there.
bool GrowingArea::settle_far_away() {
  void* usual = mmap(nullptr, kStepBytes, PROT_READ | PROT_WRITE, kAnonymous, -1, 0);
  if (usual == MAP_FAILED) return false;
  munmap(usual, kStepBytes);
  const auto address = reinterpret_cast<uintptr_t>(usual);
  char* place =
      static_cast<char*>(usual) - (address - address / 2 / kAreaAlignment * kAreaAlignment);
  for (size_t i = 0; i < kPlacesMax; ++i, place += kAreaAlignment) {
    if (!map_exactly_at(place, kStepBytes)) continue;
    base_ = place;
    bytes_ = kStepBytes;
    return true;
  }
  return false;
}

size_t GrowingArea::missing_for(size_t bytes) const {
  return (bytes - bytes_ + kStepBytes - 1) / kStepBytes * kStepBytes;
}

// Without a reservation, the file could replace another mapping.
bool GrowingArea::overflow_by(size_t more) {
  if (!reserved_ || overflow::map(base_ + bytes_, more) == nullptr) return false;
  bytes_ += more;
  return true;
}

bool GrowingArea::try_grow(size_t bytes) {
  if (bytes <= bytes_) return true;
  CHECK(bytes <= bytes_max_);
  const size_t more = missing_for(bytes);
  if (overflow::is_needed_for(more) && overflow_by(more)) return true;
  const bool grown = reserved_ ? mprotect(base_ + bytes_, more, PROT_READ | PROT_WRITE) == 0
                               : map_exactly_at(base_ + bytes_, more);
  if (grown) bytes_ += more;
  return grown;
}

void GrowingArea::grow(size_t bytes) {
  insist_on_memory(bytes,
                   [this, bytes] { return try_grow(bytes) || overflow_by(missing_for(bytes)); });
}

void GrowingArea::shrink(size_t bytes) {
  if (bytes >= bytes_) return;
  char* const end = base_ + bytes;
  overflow::forget(end, bytes_ - bytes);
  // Unlike mprotect, a new mapping also releases the pages and their share of the commit limit.
  const bool shrunk =
      reserved_ ? mmap(end, bytes_ - bytes, PROT_NONE, kAnonymous | MAP_FIXED, -1, 0) == end
                : munmap(end, bytes_ - bytes) == 0;
  if (shrunk) bytes_ = bytes;
}

}  // namespace kvorum
