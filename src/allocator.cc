// How jemalloc is set up: memory that is free goes back to the system within a second, so that what
// a node holds stays near what it was given. Most of it lies in large pages: finding a key in the
// engine's trees is a walk through all of memory, and with small pages nearly every step would also
// have to look its address up.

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

}  // namespace
