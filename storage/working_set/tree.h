// Tree: changes a B+ tree by copying the nodes that an earlier version has, once in each version.
// So a root that was published shows the same rows forever. The tree remembers the place that was
// located last; changes apply to that place. Used by whoever has the working set's turn.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "storage/working_set/piece_heap.h"
#include "storage/working_set/tree_cursor.h"

namespace kvorum::storage {

class Tree {
 public:
  // Call clear() or restore() first. All its pieces get these flags.
  explicit Tree(PieceHeap& heap, uint8_t flags = 0) : heap_(heap), flags_(flags) {}

  // See PieceHeap.
  Row* new_row(uint8_t flags, std::string_view key, std::string_view front, std::string_view back) {
    return heap_.new_row(flags | flags_, key, front, back);
  }
  Row* new_key(std::string_view key) { return heap_.new_key(flags_, key); }

  const TreeRoot& root() const { return root_; }
  // Continues with another root. The caller takes care of the present one.
  void restore(const TreeRoot& root);
  // The same with a new root that has no entries, and one gap.
  void clear(bool known);
  // Changes whenever cursors become invalid.
  uint64_t edits() const { return edits_; }

  TreeEntry locate(std::string_view key);
  // The next locate() is likely to be near this cursor, which must be valid.
  void expect_near(const TreeCursor& cursor);
  // Whether the gap next to the located entry is known, as far as it is in the same leaf.
  bool is_known_toward(Direction direction) const;

  // For a located key without an entry.
  void insert(const Row* row, bool marker);
  // For the same: how many rows its leaf has room for, and the key that they must be before. Null:
  // there is none.
  unsigned room() const { return TreeNode::kEntriesMax - at_.leaf()->count; }
  const Row* gap_end() const;
  // Inserts ascending rows within these two limits, the first of which has the located key.
  void insert_run(std::span<const Row* const> run);
  // These are for a located entry, whose row they retire.
  void replace(const Row* row, bool marker);
  // The gap that it leaves is known if both around it were.
  void remove();
  // The same, but the backing may still have its row.
  void forget();

  // Removes the entries from `first` to `last`. `removed` sees each that is a row.
  void remove_range(std::string_view first, std::string_view last,
                    const FunctionRef<void(const Row&)>& removed);

  // Makes all gaps between two entries known; none stands for an end of the tree. Removes the
  // markers that this makes needless.
  void mark_known(std::optional<std::string_view> low, std::optional<std::string_view> high);

  // Forgets the markers, and the rows that `evicts` selects, from `hand` to the end of its leaf.
  // Then `hand` is the beginning of the next leaf. False: there is none.
  bool sweep(std::string& hand, const std::function<bool(const Row&)>& evicts);
  // The same walk, but copies the leaf and the rows that `moves` selects. Copies are no changes.
  bool move_pieces(std::string& hand, const FunctionRef<bool(const Piece&)>& moves);

 private:
  // Goes to `hand`, fetches the rest of its leaf, and sets `hand` to the next leaf if there is one.
  bool pass_leaf(std::string& hand);
  bool is_before_next_leaf(std::string_view key) const;
  bool is_next(std::string_view key);
  TreeNode* own_path();
  TreeNode* own_child(TreeNode& parent, unsigned index);
  void split_leaf(const Row* row, bool marker);
  void add_child(unsigned level, const Row* separator, TreeNode* right);
  bool join_neighbour(unsigned level);
  void rebalance();
  void remove_if_needless(std::string_view marker);

  PieceHeap& heap_;
  uint8_t flags_;
  TreeRoot root_;
  TreeCursor at_;
  bool located_ = false;  // `at_` is a path of this tree
  bool exact_ = false;    // and an entry follows it
  uint64_t edits_ = 0;
};

}  // namespace kvorum::storage
