#include "base/lasting_memory.h"

#include <new>

namespace kvorum {

[[gnu::weak]] void* allocate_lasting(size_t bytes) {
  return ::operator new(bytes);
}

[[gnu::weak]] void let_huge_blocks_last() {}

[[gnu::weak]] void let_memory_overflow_into(const std::string&) {}

}  // namespace kvorum
