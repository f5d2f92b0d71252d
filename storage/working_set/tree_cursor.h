// TreeCursor: a gap in a tree, with the path that leads to it. It only reads, so any thread may use
// one on a published version.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "storage/working_set/backing.h"
#include "storage/working_set/tree_node.h"

namespace kvorum::storage {

struct TreeRoot {
  TreeNode* node = nullptr;  // only null in a tree that is never searched
  uint64_t rows = 0;         // without markers
};

// What a tree has for a key or at the end of a step.
struct TreeEntry {
  const Row* row = nullptr;  // null: no such entry
  bool marker = false;
  bool known = false;  // the gap that the key is in, or that the step passed
};

class TreeCursor {
 public:
  static constexpr unsigned kLevelsMax = 16;

  // Goes to the gap that holds the key, or before its entry. Returns whether it has an entry.
  bool seek(const TreeRoot& root, const Probe& probe);
  // The same for a cursor that is in this tree. It is faster if the key is near.
  bool seek_near(const TreeRoot& root, const Probe& probe);
  // What a search has found, by its result.
  TreeEntry entry(bool exact) const {
    if (!exact) return {nullptr, false, leaf()->is_known(index())};
    return {leaf()->rows[index()], leaf()->is_marker(index()), true};
  }
  void seek_end(const TreeRoot& root);
  // Goes to where a walk begins; see BackingReader::walk() about `bound`. Returns true if the first
  // step passes no key that belongs to the walk.
  bool start(const TreeRoot& root, Direction direction, std::string_view bound);

  // Passes the gap and the entry behind it.
  TreeEntry step(Direction toward) { return toward == Direction::kForward ? next() : previous(); }
  TreeEntry next();
  TreeEntry previous();
  // Goes to the nearest gap of the neighbouring leaf. False: there is none.
  bool change_leaf(Direction toward);

  // Begins to fetch the rows of the next steps. Steps do that for the later ones.
  void prefetch_rows(Direction toward) const;
  // Begins to fetch the rows of the next leaf and the leaf after that, if they have its parent.
  void prefetch_following_leaves() const;

  TreeNode* leaf() const { return path_[0].node; }
  unsigned index() const { return path_[0].index; }
  // The path's node at a level from 1 to top(), and which of its children is next on the path.
  unsigned top() const { return top_; }
  const TreeNode& node(unsigned level) const { return *path_[level].node; }
  unsigned index(unsigned level) const { return path_[level].index; }
  // The separator after the leaf; null for the last one.
  const Row* upper_separator() const;

 private:
  friend class Tree;

  struct Place {
    TreeNode* node;
    unsigned index;
  };

  // Rows are fetched from memory so many steps before they are read.
  static constexpr unsigned kRowsAhead = 8;

  unsigned top_ = 0;  // the root's level
  // By level. Not initialized, since cursors are made for single steps. With an array for each
  // member, GCC 12 takes the loops that fill them for writes through a null pointer.
  std::array<Place, kLevelsMax> path_;
};

TreeEntry find_entry(const TreeRoot& root, std::string_view key);
// Null if all entries are before the key.
const Row* first_entry_from(const TreeRoot& root, std::string_view key);
// Fetches from memory what finding these keys will read, for all of them at once.
void prefetch_entries(const TreeRoot& root, std::span<const std::string_view> keys);
// Roughly uniform. None if the leaf that was drawn is empty.
TreeEntry random_entry(const TreeRoot& root, uint64_t random);

inline TreeEntry TreeCursor::next() {
  bool known = leaf()->is_known(index());
  while (index() == leaf()->count) {
    if (!change_leaf(Direction::kForward)) return {nullptr, false, known};
    known = known && leaf()->is_known(0);
  }
  const unsigned at = path_[0].index++;
  if (at + kRowsAhead < leaf()->count) prefetch_line(leaf()->rows[at + kRowsAhead]);
  return {leaf()->rows[at], leaf()->is_marker(at), known};
}

inline TreeEntry TreeCursor::previous() {
  bool known = leaf()->is_known(index());
  while (index() == 0) {
    if (!change_leaf(Direction::kBackward)) return {nullptr, false, known};
    known = known && leaf()->is_known(index());
  }
  const unsigned at = --path_[0].index;
  if (at >= kRowsAhead) prefetch_line(leaf()->rows[at - kRowsAhead]);
  return {leaf()->rows[at], leaf()->is_marker(at), known};
}

}  // namespace kvorum::storage
