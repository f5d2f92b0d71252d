// How jemalloc is set up: memory that is free goes back to the system within a second, so that what
// a node holds stays near what it was given. Most of it lies in large pages: finding a key in the
// engine's trees is a walk through all of memory, and with small pages nearly every step would also
// have to look its address up.

#include <jemalloc/jemalloc.h>

#include <new>
#include <optional>
#include <string>

#include "base/lasting_memory.h"
#include "base/machine_memory.h"

#define KVORUM_MALLOC_CONF \
  "narenas:2,background_thread:true,dirty_decay_ms:1000,muzzy_decay_ms:0,thp:always"

// jemalloc looks for this name.
extern "C" const char* malloc_conf;
const char* malloc_conf = KVORUM_MALLOC_CONF;

namespace {

// jemalloc maps ahead and never unmaps. Under a limit, nothing would be left for scripts and
// stacks.
void unmap_under_limits(int, char**, char**) {
  if (kvorum::mapped_bytes_limit() != UINT64_MAX) malloc_conf = KVORUM_MALLOC_CONF ",retain:false";
}

// Runs before the constructors of shared libraries, which already allocate.
[[gnu::used,
  gnu::section(".preinit_array")]] void (*const kBeforeAllocations)(int, char**,
                                                                    char**) = unmap_under_limits;

std::optional<unsigned> create(const char* control) {
  unsigned number = 0;
  size_t bytes = sizeof(number);
  if (mallctl(control, &number, &bytes, nullptr, 0) != 0) return std::nullopt;
  return number;
}

// A thread's usual cache would mix the arenas.
int flags_for_lasting() {
  static const std::optional<unsigned> arena = create("arenas.create");
  const std::optional<unsigned> cache = arena ? create("tcache.create") : std::nullopt;
  return arena && cache ? MALLOCX_ARENA(*arena) | MALLOCX_TCACHE(*cache) : 0;
}

}  // namespace

// Giving back a part of a large page breaks it up. So what lasts has an arena of its own, where
// nothing short-lived leaves holes.
void* kvorum::allocate_lasting(size_t bytes) {
  thread_local const int flags = flags_for_lasting();
  void* const memory = mallocx(bytes, flags);
  return memory != nullptr ? memory : ::operator new(bytes);
}

// Blocks from 8 MiB on have an arena of their own, which is made with the first of them. It gives
// them back at once, so the kernel would have to clear new pages for each long reply.
void kvorum::let_huge_blocks_last() {
  constexpr size_t kHugeBytes = 8 << 20;
  void* block = mallocx(kHugeBytes, 0);
  if (block == nullptr) return;
  unsigned arena = 0;
  size_t arena_bytes = sizeof(arena);
  ssize_t decay_ms = 0;
  size_t decay_bytes = sizeof(decay_ms);
  const bool found = mallctl("arenas.lookup", &arena, &arena_bytes, &block, sizeof(block)) == 0 &&
                     mallctl("opt.dirty_decay_ms", &decay_ms, &decay_bytes, nullptr, 0) == 0;
  dallocx(block, 0);
  if (!found) return;
  const std::string control = "arena." + std::to_string(arena) + ".dirty_decay_ms";
  mallctl(control.c_str(), nullptr, nullptr, &decay_ms, sizeof(decay_ms));
}
