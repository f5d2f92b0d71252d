// How jemalloc is set up: memory that is free goes back to the system within a second, so that what
// a node holds stays near what it was given. Most of it lies in large pages: finding a key in the
// engine's trees is a walk through all of memory, and with small pages nearly every step would also
// have to look its address up. Near the limit of the process, memory comes from files instead
// (base/overflow.h).

#include <jemalloc/jemalloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <new>
#include <optional>
#include <string>
#include <string_view>

#include "base/lasting_memory.h"
#include "base/machine_memory.h"
#include "base/overflow.h"
#include "base/thread_stacks.h"

#define KVORUM_MALLOC_CONF \
  "narenas:2,background_thread:true,dirty_decay_ms:1000,muzzy_decay_ms:0,thp:always,dss:disabled"

// jemalloc looks for this name.
extern "C" const char* malloc_conf;
const char* malloc_conf = KVORUM_MALLOC_CONF;

namespace {

namespace overflow = kvorum::overflow;

// Blocks from this size on have an arena of their own.
constexpr size_t kHugeBytes = 8 << 20;
// With more memory, only huge blocks need overflow, because no entry needs so much in smaller ones.
constexpr uint64_t kAmpleMemoryBytes = uint64_t{8} << 30;
// A gap between mappings adds one or two of them, and Linux allows a process 65,530. So a free
// extent only becomes a gap if no more than this many of its size fit into the memory.
constexpr uint64_t kGapsMax = 8192;

// jemalloc maps ahead and never unmaps. Under a limit, nothing would be left for scripts and
// stacks.
void adapt_to_limits(int count, char** arguments, char**) {
  // An agent holds little, and large pages would make that several times as much.
  if (count > 1 && std::string_view(arguments[1]) == "agent") {
    malloc_conf = KVORUM_MALLOC_CONF ",narenas:1,thp:never,tcache_max:4096";
    return;
  }
  if (kvorum::mapped_bytes_limit() == UINT64_MAX) return;
  malloc_conf = KVORUM_MALLOC_CONF ",retain:false";
  kvorum::shorten_stacks();
}

// Runs before the constructors of shared libraries, which already allocate.
[[gnu::used,
  gnu::section(".preinit_array")]] void (*const kBeforeAllocations)(int, char**,
                                                                    char**) = adapt_to_limits;

template <class Value>
std::optional<Value> read_control(const char* control) {
  Value value{};
  // NOLINTNEXTLINE(bugprone-sizeof-expression): the hooks are passed as a pointer
  size_t bytes = sizeof(Value);
  if (mallctl(control, &value, &bytes, nullptr, 0) != 0) return std::nullopt;
  return value;
}

// It is made with the first huge block.
std::optional<unsigned> huge_arena() {
  void* block = mallocx(kHugeBytes, 0);
  if (block == nullptr) return std::nullopt;
  unsigned arena = 0;
  size_t bytes = sizeof(arena);
  const bool found = mallctl("arenas.lookup", &arena, &bytes, &block, sizeof(block)) == 0;
  dallocx(block, 0);
  return found ? std::optional(arena) : std::nullopt;
}

template <class Value>
void set_for_arena(std::optional<unsigned> arena, const char* name, Value value) {
  if (!arena) return;
  const std::string control = "arena." + std::to_string(*arena) + "." + name;
  // NOLINTNEXTLINE(bugprone-sizeof-expression): the hooks are passed as a pointer
  mallctl(control.c_str(), nullptr, nullptr, &value, sizeof(Value));
}

size_t figure_of_arena(unsigned arena, const char* name) {
  const std::string control = "stats.arenas." + std::to_string(arena) + "." + name;
  return read_control<size_t>(control.c_str()).value_or(0);
}

// Small blocks lie in slabs, each of which has places of one size.
struct SlabUse {
  size_t free_places = 0;
  size_t places = 0;
  size_t bytes = 0;
};

// All zero if this jemalloc cannot tell.
SlabUse slab_of(const void* block) {
  static const auto query = [] {
    std::array<size_t, 3> name{};
    size_t length = name.size();
    const bool known =
        mallctlnametomib("experimental.utilization.batch_query", name.data(), &length) == 0;
    return known ? std::optional(name) : std::nullopt;
  }();
  SlabUse use;
  size_t bytes = sizeof(use);
  if (query) mallctlbymib(query->data(), query->size(), &use, &bytes, &block, sizeof(block));
  return use;
}

// Extent hooks; see jemalloc(3). Those that return a bool return false for success. Under a limit
// for mappings, jemalloc maps and unmaps each extent. Otherwise it retains addresses, and commits
// and decommits parts of them. An extent that is not committed reads as zeros or is inaccessible,
// and never has overflow.
struct UsualExtents {
  extent_hooks_t* hooks = nullptr;
  bool retained = false;
  // False under strict overcommit, and if a sandbox hides the mode. Then extents are inaccessible
  // until they are committed.
  bool overcommitted = false;
  bool large_pages = false;

  // Whether each free extent would become a gap, however small it is.
  bool leave_gaps() const { return hooks != nullptr && !(retained && overcommitted); }
} usual;

// A smaller free extent only gives back its pages, and stays part of its mapping.
size_t gap_bytes_min = 0;

// jemalloc aligns the blocks for its own records to large pages. Addresses that cannot be written
// do not count towards `ulimit -d`, so they can hold the place.
void* map_overflow(size_t bytes, size_t alignment) {
  if (alignment <= static_cast<size_t>(getpagesize())) return overflow::map(nullptr, bytes);
  constexpr int kReserving = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
  void* const range = mmap(nullptr, bytes + alignment, PROT_NONE, kReserving, -1, 0);
  if (range == MAP_FAILED) return nullptr;
  const size_t before = -reinterpret_cast<uintptr_t>(range) % alignment;
  char* const address = static_cast<char*>(range) + before;
  if (before > 0) munmap(range, before);
  munmap(address + bytes, alignment - before);
  if (overflow::map(address, bytes) != nullptr) return address;
  munmap(address, bytes);
  return nullptr;
}

void* map_extent(extent_hooks_t*, void* address, size_t bytes, size_t alignment, bool* zero,
                 bool* commit, unsigned arena) {
  const auto ordinary = [&] {
    return usual.hooks->alloc(usual.hooks, address, bytes, alignment, zero, commit, arena);
  };
  if (!*commit) {
    void* const ahead = ordinary();
    *commit = false;
    return ahead;
  }
  const auto from_file = [&] {
    return address == nullptr ? map_overflow(bytes, alignment) : nullptr;
  };
  if (overflow::is_needed_for(bytes)) {
    // A block that cannot grow in place is moved.
    if (void* const memory = from_file(); memory != nullptr || address != nullptr) return memory;
  }
  void* const memory = ordinary();
  if (memory == nullptr) return from_file();
  overflow::count_ordinary(static_cast<int64_t>(bytes));
  return memory;
}

void count_returned(size_t ordinary_bytes) {
  overflow::count_ordinary(-static_cast<int64_t>(ordinary_bytes));
}

// If this refuses, jemalloc decommits the extent and retains it.
bool unmap_extent(extent_hooks_t*, void* address, size_t bytes, bool committed, unsigned arena) {
  if (usual.retained) return true;
  const size_t in_files = overflow::forget(address, bytes);
  if (in_files == 0 && bytes < gap_bytes_min) return true;
  if (committed) count_returned(bytes - in_files);
  return usual.hooks->dalloc(usual.hooks, address, bytes, committed, arena);
}

bool commit_extent(extent_hooks_t*, void* extent, size_t, size_t offset, size_t bytes, unsigned) {
  char* const address = static_cast<char*>(extent) + offset;
  if (overflow::is_needed_for(bytes) && overflow::map(address, bytes) != nullptr) return false;
  if (!usual.overcommitted && mprotect(address, bytes, PROT_READ | PROT_WRITE) != 0) {
    return overflow::map(address, bytes) == nullptr;
  }
  overflow::count_ordinary(static_cast<int64_t>(bytes));
  return false;
}

// Only a new mapping releases a file, or a share of the commit limit. It has the flags of
// jemalloc's own mappings, so that the kernel can join it with its neighbours.
bool map_anew(void* address, size_t bytes) {
  const int access = usual.overcommitted ? PROT_READ | PROT_WRITE : PROT_NONE;
  const int flags =
      MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED | (usual.overcommitted ? MAP_NORESERVE : 0);
  if (mmap(address, bytes, access, flags, -1, 0) != address) return false;
  if (usual.large_pages) madvise(address, bytes, MADV_HUGEPAGE);
  return true;
}

bool decommit_extent(extent_hooks_t*, void* extent, size_t, size_t offset, size_t bytes, unsigned) {
  char* const address = static_cast<char*>(extent) + offset;
  const size_t in_files = overflow::forget(address, bytes);
  count_returned(bytes - in_files);
  if (in_files > 0 || (!usual.overcommitted && bytes >= gap_bytes_min)) {
    return !map_anew(address, bytes);
  }
  return madvise(address, bytes, MADV_DONTNEED) != 0;
}

// The usual hook sets up the cache of a thread that has only freed so far. That needs a lock which
// jemalloc holds during the call.
bool merge_extents(extent_hooks_t*, void*, size_t, void*, size_t, bool, unsigned) {
  return false;
}

UsualExtents find_usual_extents() {
  const auto hooks = read_control<extent_hooks_t*>("arena.0.extent_hooks");
  const auto retained = read_control<bool>("opt.retain");
  const std::string_view large_pages = read_control<const char*>("opt.thp").value_or("");
  if (!hooks || !retained) return {};
  // jemalloc refuses to commit a page if it relies on overcommit.
  const auto page_bytes = static_cast<size_t>(getpagesize());
  void* const page = mmap(nullptr, page_bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (page == MAP_FAILED) return {};
  const bool overcommitted = (*hooks)->commit(*hooks, page, page_bytes, 0, page_bytes, 0);
  munmap(page, page_bytes);
  return {*hooks, *retained, overcommitted, large_pages == "always"};
}

void install_hooks(std::optional<unsigned> arena) {
  static extent_hooks_t hooks = [] {
    extent_hooks_t ours = *usual.hooks;
    ours.alloc = map_extent;
    ours.dalloc = unmap_extent;
    ours.commit = commit_extent;
    ours.decommit = decommit_extent;
    ours.merge = merge_extents;
    ours.purge_forced = nullptr;  // jemalloc would expect zeros, but a file keeps its content
    return ours;
  }();
  set_for_arena(arena, "extent_hooks", &hooks);
}

// An arena may not exist yet. Then the first call creates it, but silently drops the hooks if
// another thread is creating it too.
void install_hooks_for_threads() {
  const unsigned arenas = read_control<unsigned>("opt.narenas").value_or(1);
  for (unsigned arena = 0; arena < arenas; ++arena) {
    install_hooks(arena);
    install_hooks(arena);
  }
}

// Runs before main(), because every subcommand could run out of mappings. Huge blocks are too few
// for that.
[[gnu::constructor]] void limit_gaps() {
  usual = find_usual_extents();
  if (!usual.leave_gaps()) return;
  gap_bytes_min = kvorum::machine_memory_bytes() / kGapsMax;
  install_hooks_for_threads();
}

std::optional<unsigned> lasting_arena() {
  static const std::optional<unsigned> arena = [] {
    const std::optional<unsigned> created = read_control<unsigned>("arenas.create");
    if (usual.leave_gaps()) install_hooks(created);
    return created;
  }();
  return arena;
}

// A thread's usual cache would mix the arenas.
int flags_for_lasting() {
  const std::optional<unsigned> arena = lasting_arena();
  const std::optional<unsigned> cache =
      arena ? read_control<unsigned>("tcache.create") : std::nullopt;
  return arena && cache ? MALLOCX_ARENA(*arena) | MALLOCX_TCACHE(*cache) : 0;
}

bool install_hooks_for_overflow() {
  if (usual.hooks == nullptr) return false;
  install_hooks(huge_arena());
  if (kvorum::machine_memory_bytes() > kAmpleMemoryBytes) return true;
  install_hooks_for_threads();
  install_hooks(lasting_arena());
  return true;
}

}  // namespace

// Giving back a part of a large page breaks it up. So what lasts has an arena of its own, where
// nothing short-lived leaves holes.
void* kvorum::allocate_lasting(size_t bytes) {
  thread_local const int flags = flags_for_lasting();
  void* const memory = bytes < kHugeBytes ? mallocx(bytes, flags) : nullptr;
  return memory != nullptr ? memory : ::operator new(bytes);
}

uint64_t kvorum::lasting_hole_bytes() {
  const std::optional<unsigned> arena = lasting_arena();
  uint64_t epoch = 1;  // setting it refreshes the figures
  if (!arena || mallctl("epoch", nullptr, nullptr, &epoch, sizeof(epoch)) != 0) return 0;
  const size_t held = figure_of_arena(*arena, "pactive") * static_cast<size_t>(getpagesize());
  const size_t used =
      figure_of_arena(*arena, "small.allocated") + figure_of_arena(*arena, "large.allocated");
  return held - std::min(held, used);
}

// jemalloc fills its oldest slabs first. So if all such blocks are copied, the newest become empty.
bool kvorum::lies_among_holes(const void* block) {
  const SlabUse slab = slab_of(block);
  return slab.free_places > slab.places / 16;
}

// Their arena gives them back at once, so the kernel would have to clear new pages for each long
// reply.
void kvorum::let_huge_blocks_last() {
  ssize_t decay_ms = 0;
  size_t bytes = sizeof(decay_ms);
  if (mallctl("opt.dirty_decay_ms", &decay_ms, &bytes, nullptr, 0) != 0) return;
  set_for_arena(huge_arena(), "dirty_decay_ms", decay_ms);
}

void kvorum::let_memory_overflow_into(const std::string& folder) {
  static const bool installed = install_hooks_for_overflow();
  if (installed) overflow::enable(folder);
}
