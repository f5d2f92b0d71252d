// Heap: all memory of one Lua state. An image is a copy of it, from which the state can continue
// any number of times. The same allocations after the same image get the same offsets, and Lua only
// hashes the lower 32 bits of addresses, which are these offsets. Used by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/growing_area.h"
#include "script/cost_model.h"
#include "script/image.h"

namespace kvorum::script {

class Heap {
 public:
  Heap();
  Heap(const Heap&) = delete;
  Heap& operator=(const Heap&) = delete;

  const char* base() const { return base_; }
  // Releases all blocks, to begin another Lua state.
  void clear();
  // For an image, which is only valid for this heap. Wipes the free blocks, so that images differ
  // less.
  std::string_view bytes();
  // From here on, the blocks in use may grow by `bytes_max`. With `may_starve`, resize() also fails
  // if the system has no memory. That differs between nodes, so a log entry must not allow it.
  void restore(const Image& image, const CostModel& cost_model, uint64_t bytes_max,
               bool may_starve = false);
  // Returns memory to the system if much was used. The next call must be restore().
  void trim();

  // Like realloc, but `block` has `old_size` bytes. Null if `size` is 0 or exceeds the limit.
  void* resize(void* block, size_t old_size, size_t size);
  uint64_t used_bytes() const;
  // By how much they may still grow.
  uint64_t room_bytes() const { return used_bytes_max_ - used_bytes(); }
  // Whether resize() has failed for that reason since restore().
  bool starved() const { return starved_; }

 private:
  struct Head;
  Head& head() const;
  bool make_room(size_t bytes);
  void* allocate(size_t size);
  void release(void* block, size_t size);

  GrowingArea area_;
  char* const base_;
  uint64_t used_bytes_max_ = 0;
  uint64_t end_max_ = 0;
  bool may_starve_ = false;
  bool starved_ = false;
};

}  // namespace kvorum::script
