#include "server/process_memory.h"

#include <malloc.h>

#include <fstream>
#include <string>

namespace kvorum::server {

// jemalloc's controls, if the program is linked with it.
extern "C" int mallctl(const char*, void*, size_t*, void*, size_t) __attribute__((weak));

bool has_jemalloc() {
  return mallctl != nullptr;
}

uint64_t allocated_bytes() {
  if (!has_jemalloc()) return mallinfo2().uordblks + mallinfo2().hblkhd;
  uint64_t epoch = 1;
  size_t size = sizeof(epoch);
  mallctl("epoch", &epoch, &size, &epoch, size);
  size_t allocated = 0;
  size = sizeof(allocated);
  mallctl("stats.allocated", &allocated, &size, nullptr, 0);
  return allocated;
}

uint64_t process_memory(std::string_view name) {
  std::ifstream status("/proc/self/status");
  std::string word;
  while (status >> word) {
    uint64_t kib = 0;
    if (word == std::string(name) + ":" && status >> kib) return kib * 1024;
  }
  return 0;
}

void purge_allocator() {
  if (has_jemalloc()) {
    mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // MALLCTL_ARENAS_ALL
  } else {
    malloc_trim(0);
  }
}

}  // namespace kvorum::server
