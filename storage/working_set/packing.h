// Packing: gives memory back after a burst of writes. The old versions of rows leave holes between
// the others, and the allocator keeps every page that still has a row. So a hand goes through the
// data once, and copies the rows that lie among holes. Used by whoever has the turn.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "storage/working_set/draft.h"

namespace kvorum::storage {

// What the allocator says; see base/lasting_memory.h. Empty: nothing is packed.
struct MemoryHoles {
  std::function<uint64_t()> bytes = {};
  std::function<bool(const void*)> surround = {};
};

class Packing {
 public:
  Packing(PieceHeap& heap, Draft& draft, MemoryHoles holes)
      : heap_(heap), draft_(draft), holes_(std::move(holes)) {}

  // Call this after each write-back, with its amount. Only rows that the backing has are moved.
  void written_back(uint64_t bytes);
  // Does a fraction of a millisecond's work. False: there is none now. True: publish the draft.
  bool step(uint64_t unwritten_bytes);

 private:
  bool is_burst(uint64_t changed_bytes) const { return changed_bytes > heap_.live_bytes() / 32; }
  bool is_calm(uint64_t unwritten_bytes) const;
  bool is_worthwhile();
  void move_some();

  PieceHeap& heap_;
  Draft& draft_;
  const MemoryHoles holes_;
  bool is_judged_ = true;       // since the last write-back
  std::optional<Table> table_;  // of the pass in progress
  std::string hand_;
  uint64_t left_hole_bytes_ = 0;  // which the last pass could not close
};

}  // namespace kvorum::storage
