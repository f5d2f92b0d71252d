// PieceHeap: makes and frees the pieces of all trees, and counts their memory. Used by whoever has
// the working set's turn.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/working_set/history_area.h"
#include "storage/working_set/spill_area.h"
#include "storage/working_set/tree_node.h"

namespace kvorum::storage {

// What a version no longer has, but earlier ones may.
struct Garbage {
  std::vector<const Piece*> pieces;
  std::vector<const TreeNode*> trees;  // with everything below them
  bool empty() const { return pieces.empty() && trees.empty(); }
};

class PieceHeap {
 public:
  explicit PieceHeap(std::string spill_folder) : spill_(std::move(spill_folder)) {}
  ~PieceHeap() { free_spares(); }
  PieceHeap(const PieceHeap&) = delete;
  PieceHeap& operator=(const PieceHeap&) = delete;

  // The version that is being made. Only its pieces may change.
  uint64_t version() const { return version_; }
  bool is_new(const Piece& piece) const { return piece.born() == version_; }
  // Until the commit, nobody needs the versions after `shared`. So the pieces that were born in
  // them are taken over instead of copied, and freed at once. There can be no rollback.
  void take_over_after(uint64_t shared) { shared_ = shared; }
  uint64_t shared() const { return shared_; }

  // The last version that belongs to a ChangeSet.
  uint64_t cut() const { return cut_; }
  void cut_before_new() { cut_ = version_ - 1; }

  // The value is `front` followed by `back`.
  Row* new_row(uint8_t flags, std::string_view key, std::string_view front, std::string_view back);
  // A separator or a marker. These may stay for long, so they never spill.
  Row* new_key(uint8_t flags, std::string_view key);
  TreeNode* new_node(uint8_t flags, unsigned level);
  // A new node with the same content, which replaces this one.
  TreeNode* renew(TreeNode& node);

  // The version that is being made no longer has the piece. A row stays readable until settle().
  void retire(const Piece* piece);
  void retire_tree(const TreeNode* root);
  // The same in constant time, if the tree has no new piece and there will be no rollback.
  void retire_old_tree(const TreeNode* root) { retired_.trees.push_back(root); }
  // Frees the rows that this version has made and retired.
  void settle() {
    if (!unsettled_.empty()) free_unsettled();
  }
  // The same, except for those that are `in_use`.
  template <class InUse>
  void settle_except(const InUse& in_use) {
    std::erase_if(unsettled_, [&](const Piece* piece) {
      if (in_use(*static_cast<const Row*>(piece))) return false;
      free(piece);
      return true;
    });
  }

  // Begins the next version. `garbage`, which must be empty, gets what this one has retired.
  void commit(Garbage& garbage);
  // Frees what this version has added to a tree. Call it for each, and then roll_back().
  void free_new(const TreeNode* root);
  void roll_back();

  // For garbage that nobody can see any more.
  void free_retired(const Piece* piece);
  // Replaces the last tree of `garbage` by its parts.
  void take_apart(Garbage& garbage);

  // Gives the freed memory that waits for new pieces back to the allocator.
  void free_spares();

  // Rows and leaves spill while more than `bytes` are in memory, if this version has made at least
  // `own_bytes`.
  void spill_beyond(uint64_t bytes, uint64_t own_bytes) {
    spill_beyond_ = std::max(bytes, bytes_ + own_bytes);
  }
  void stop_spilling() { spill_beyond_ = kNever; }
  bool has_spilled() const { return !spill_.empty(); }

  HistoryArea& history_area() { return history_; }

  // In memory, with and without garbage.
  uint64_t bytes() const { return bytes_; }
  uint64_t live_bytes() const { return bytes_ - garbage_bytes_ - retired_bytes_; }

  static size_t bytes_of(const Piece& piece) {
    return allocated_bytes(piece.is(Piece::kNode) ? static_cast<const TreeNode&>(piece).bytes()
                                                  : static_cast<const Row&>(piece).bytes());
  }

 private:
  // Allocators round up to one of four sizes for each power of two.
  static size_t allocated_bytes(size_t bytes) {
    const size_t unit = size_t{1} << (std::bit_width((bytes - 1) | 64) - 3);
    return (bytes + unit - 1) & ~(unit - 1);
  }

  static constexpr uint64_t kNever = std::numeric_limits<uint64_t>::max();

  struct Memory {
    void* address;
    uint8_t flags;
  };
  // The result has these flags too.
  Memory allocate(size_t bytes, uint8_t flags, bool may_spill);
  Row* make_row(uint8_t flags, std::string_view key, size_t value_bytes, bool may_spill);
  TreeNode* copy(const TreeNode& node);
  void free(const Piece* piece);
  void free_unsettled();

  // Freed memory waits here for the next pieces of its size, because a commit frees more at once
  // than the allocator keeps at hand.
  struct Spare {
    Spare* next;
  };
  static constexpr size_t kSpareUnitBytes = 16;
  static constexpr size_t kSparePieceBytesMax = 1024;
  std::array<Spare*, kSparePieceBytesMax / kSpareUnitBytes + 1> spares_{};
  std::array<uint32_t, kSparePieceBytesMax / kSpareUnitBytes + 1> spare_counts_{};

  HistoryArea history_;
  SpillArea spill_;
  uint64_t spill_beyond_ = kNever;
  uint64_t version_ = 1;
  uint64_t shared_ = 0;  // the last version whose pieces others may use
  uint64_t cut_ = 0;
  uint64_t bytes_ = 0;
  uint64_t garbage_bytes_ = 0;  // retired by earlier versions
  uint64_t retired_bytes_ = 0;  // by this one
  Garbage retired_;
  std::vector<const Piece*> unsettled_;
};

}  // namespace kvorum::storage
