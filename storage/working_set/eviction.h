// Eviction: forgets rows that the backing has. A hand sweeps through all tables, and takes the rows
// that were not used since it last passed (the CLOCK algorithm). Used by whoever has the turn.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "storage/working_set/draft.h"

namespace kvorum::storage {

class Eviction {
 public:
  // It keeps the memory of the newest version at about `bytes_max`.
  Eviction(PieceHeap& heap, Draft& draft, uint64_t bytes_max)
      : heap_(heap), draft_(draft), bytes_max_(bytes_max) {}

  bool has_work() const { return passes_left_ > 0 || needs_room(); }
  // Sweeps at most so many leaves.
  void sweep(size_t leaves_max);
  // Call this after each write-back.
  void written_back();

 private:
  bool needs_room() const;
  bool sweep_leaf(Table table, std::string& hand);
  void turn_hand();
  void continue_pass();

  PieceHeap& heap_;
  Draft& draft_;
  const uint64_t bytes_max_;
  size_t table_ = 0;
  std::string hand_;
  // Rounds of the hand since there was last a chance to evict something new.
  int rounds_ = 0;
  uint64_t loads_ = 0;
  // Hands that go through a table once, whatever room there is.
  std::array<std::optional<std::string>, kTableCount> passes_;
  size_t passes_left_ = 0;
};

}  // namespace kvorum::storage
