#include "storage/working_set/packing.h"

#include <algorithm>

namespace kvorum::storage {
namespace {

constexpr uint64_t kPackedHoleBytesMin = 8 << 20;
constexpr uint64_t kCalmGarbageBytesMax = 4 << 20;
constexpr size_t kPackedLeavesMax = 16;
constexpr size_t kPackedBytesMax = 128 << 10;

}  // namespace

// A burst has made new holes behind the hand, so the pass begins again.
void Packing::written_back(uint64_t bytes) {
  is_judged_ = !holes_.bytes;
  if (!is_burst(bytes)) return;
  table_.reset();
  hand_.clear();
}

bool Packing::step(uint64_t unwritten_bytes) {
  if ((is_judged_ && !table_) || !is_calm(unwritten_bytes)) return false;
  if (!std::exchange(is_judged_, true) && !table_ && is_worthwhile()) table_ = Table::kKeys;
  if (!table_) return false;
  move_some();
  if (!table_) left_hole_bytes_ = holes_.bytes();
  return true;
}

// Further writes would fill the holes anyway. And while a view holds the old rows, each copy only
// takes more memory.
bool Packing::is_calm(uint64_t unwritten_bytes) const {
  return !is_burst(unwritten_bytes) && heap_.bytes() - heap_.live_bytes() <= kCalmGarbageBytesMax;
}

bool Packing::is_worthwhile() {
  const uint64_t bytes = holes_.bytes();
  left_hole_bytes_ = std::min(left_hole_bytes_, bytes);
  return bytes - left_hole_bytes_ >= std::max(heap_.live_bytes() / 8, kPackedHoleBytesMin);
}

void Packing::move_some() {
  // They are holes too, and no copy should take their place.
  heap_.free_spares();
  size_t bytes = 0;
  const auto moves = [&](const Piece& piece) {
    const bool is_unwritten =
        !piece.is(Piece::kNode) && static_cast<const Row&>(piece).changed_since(draft_.written());
    if (is_unwritten || piece.is(Piece::kSpilled) || !holes_.surround(&piece)) return false;
    bytes += PieceHeap::bytes_of(piece);
    return true;
  };
  for (size_t leaves = 0; table_ && leaves < kPackedLeavesMax && bytes < kPackedBytesMax;
       ++leaves) {
    if (draft_.rows(*table_).move_pieces(hand_, moves)) continue;
    table_ = table_ == Table::kKeys ? std::optional(Table::kElements) : std::nullopt;
  }
}

}  // namespace kvorum::storage
