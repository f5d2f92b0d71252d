#include "base/lasting_memory.h"

#include <new>

namespace kvorum {

[[gnu::weak]] void* allocate_lasting(size_t bytes) {
  return ::operator new(bytes);
}

[[gnu::weak]] uint64_t lasting_hole_bytes() {
  return 0;
}

[[gnu::weak]] bool lies_among_holes(const void*) {
  return false;
}

[[gnu::weak]] void let_huge_blocks_last() {}

[[gnu::weak]] void let_memory_overflow_into(const std::string&) {}

}  // namespace kvorum
