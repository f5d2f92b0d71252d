#include "storage/working_set/tree_cursor.h"

#include <algorithm>
#include <bit>

#include "base/splitmix64.h"

namespace kvorum::storage {
namespace {

// Smaller trees stay in the processor's caches.
constexpr unsigned kPrefetchedLevelsMin = 3;
constexpr size_t kPrefetchedKeysMax = 16;

unsigned child_index(const TreeNode& node, const Probe& probe) {
  const TreeNode::Found found = node.search(probe);
  return found.index + (found.exact ? 1U : 0U);
}

bool all_known(const TreeNode& leaf, unsigned first_gap, unsigned last_gap) {
  const uint32_t gaps = bits_between(first_gap, last_gap + 1);
  return (leaf.known & gaps) == gaps;
}

unsigned rows_between(const TreeNode& leaf, unsigned first, unsigned end) {
  if (leaf.markers == 0) return end - first;
  return static_cast<unsigned>(std::popcount(~leaf.markers & bits_between(first, end)));
}

// The row of the entry that may have the key. Unlike a search, this does not wait for a row.
const Row* likely_row(const TreeNode& leaf, const Probe& probe) {
  const uint64_t head = probe.head(leaf.prefix_bytes);
  unsigned index = 0;
  for (const uint64_t other : leaf.heads) index += other < head ? 1U : 0U;
  return index < leaf.count ? leaf.rows[index] : nullptr;
}

}  // namespace

bool TreeCursor::seek(const TreeRoot& root, const Probe& probe) {
  TreeNode* node = root.node;
  top_ = node->level;
  for (unsigned level = top_; level > 0; --level) {
    path_[level].node = node;
    path_[level].index = child_index(*node, probe);
    node = node->child(path_[level].index);
    if (level <= 2) node->prefetch();
  }
  const TreeNode::Found found = node->search(probe);
  path_[0].node = node;
  path_[0].index = found.index;
  return found.exact;
}

void TreeCursor::seek_end(const TreeRoot& root) {
  TreeNode* node = root.node;
  top_ = node->level;
  for (unsigned level = top_;; --level) {
    path_[level].node = node;
    path_[level].index = node->count;
    if (level == 0) return;
    node = node->child(node->count);
  }
}

bool TreeCursor::start(const TreeRoot& root, Direction direction, std::string_view bound) {
  if (direction == Direction::kBackward && bound.empty()) {
    seek_end(root);
    return false;
  }
  return seek(root, Probe(bound)) && direction == Direction::kForward;
}

bool TreeCursor::move_to_leaf(bool forward) {
  unsigned level = 1;
  while (level <= top_ && path_[level].index == (forward ? path_[level].node->count : 0U)) ++level;
  if (level > top_) return false;
  forward ? ++path_[level].index : --path_[level].index;
  for (; level > 0; --level) {
    TreeNode* const child = path_[level].node->child(path_[level].index);
    path_[level - 1].node = child;
    path_[level - 1].index = forward ? 0U : child->count;
  }
  return true;
}

void TreeCursor::prefetch_skimmed(const TreeNode* last) const {
  if (top_ == 0 || leaf() == last) return;
  const TreeNode& parent = *path_[1].node;
  for (unsigned i = path_[1].index + 1; i <= parent.count && parent.child(i) != last; ++i) {
    prefetch_line(parent.child(i));
  }
}

bool TreeCursor::skim_leaf() {
  if (!move_to_leaf(true)) return false;
  if (path_[1].index == 0) prefetch_skimmed(nullptr);
  return true;
}

bool TreeCursor::change_leaf(Direction toward) {
  const bool forward = toward == Direction::kForward;
  if (!move_to_leaf(forward)) return false;
  const unsigned after = forward ? path_[1].index + 1 : path_[1].index - 1;  // may wrap
  if (after <= path_[1].node->count) path_[1].node->child(after)->prefetch();
  const unsigned count = leaf()->count;
  for (unsigned i = 0; i < std::min(kRowsAhead, count); ++i) {
    prefetch_line(leaf()->rows[forward ? i : count - 1 - i]);
  }
  return true;
}

const Row* TreeCursor::upper_separator() const {
  for (unsigned level = 1; level <= top_; ++level) {
    if (path_[level].index < path_[level].node->count)
      return path_[level].node->rows[path_[level].index];
  }
  return nullptr;
}

TreeEntry find_entry(const TreeRoot& root, std::string_view key) {
  TreeCursor cursor;
  const bool exact = cursor.seek(root, Probe(key));
  const TreeNode& leaf = *cursor.leaf();
  if (!exact) return {nullptr, false, leaf.is_known(cursor.index())};
  return {leaf.rows[cursor.index()], leaf.is_marker(cursor.index()), true};
}

void prefetch_entries(const TreeRoot& root, std::span<const std::string_view> keys) {
  if (root.node->level < kPrefetchedLevelsMin) return;
  const size_t count = std::min(keys.size(), kPrefetchedKeysMax);
  std::array<std::optional<Probe>, kPrefetchedKeysMax> probes;
  std::array<const TreeNode*, kPrefetchedKeysMax> nodes{};
  for (size_t i = 0; i < count; ++i) {
    probes[i].emplace(keys[i]);
    nodes[i] = root.node;
  }
  for (unsigned level = root.node->level; level > 0; --level) {
    for (size_t i = 0; i < count; ++i) {
      nodes[i] = nodes[i]->child(child_index(*nodes[i], *probes[i]));
      if (level <= 2) nodes[i]->prefetch();
    }
  }
  for (size_t i = 0; i < count; ++i) {
    const auto* row = reinterpret_cast<const char*>(likely_row(*nodes[i], *probes[i]));
    if (row == nullptr) continue;
    prefetch_line(row);
    prefetch_line(row + kCacheLineBytes);
  }
}

std::optional<uint64_t> count_rows(const TreeRoot& root, std::string_view start,
                                   std::string_view end) {
  if (end <= start) return 0;
  TreeCursor last;
  last.seek(root, Probe(end));
  TreeCursor cursor;
  const bool exact = cursor.seek(root, Probe(start));
  cursor.prefetch_skimmed(last.leaf());
  unsigned first_gap = cursor.index() + (exact ? 1U : 0U);
  for (uint64_t rows = 0;; first_gap = 0) {
    const TreeNode& leaf = *cursor.leaf();
    const bool ends = &leaf == last.leaf();
    const unsigned last_gap = ends ? last.index() : leaf.count;
    if (!all_known(leaf, first_gap, last_gap)) return std::nullopt;
    rows += rows_between(leaf, cursor.index(), last_gap);
    if (ends) return rows;
    cursor.skim_leaf();
  }
}

const Row* row_after(const TreeRoot& root, std::string_view start, uint64_t skipped) {
  TreeCursor cursor;
  const bool exact = cursor.seek(root, Probe(start));
  if (skipped >= TreeNode::kEntriesMax) cursor.prefetch_skimmed(nullptr);
  for (unsigned first_gap = cursor.index() + (exact ? 1U : 0U);; first_gap = 0) {
    const TreeNode& leaf = *cursor.leaf();
    const unsigned rows = rows_between(leaf, cursor.index(), leaf.count);
    if (skipped < rows) {
      unsigned at = cursor.index();
      while (leaf.is_marker(at) || skipped-- > 0) ++at;
      return all_known(leaf, first_gap, at) ? leaf.rows[at] : nullptr;
    }
    skipped -= rows;
    if (!all_known(leaf, first_gap, leaf.count)) return nullptr;
    if (!cursor.skim_leaf()) return nullptr;
  }
}

// A draw among all slots of each node, repeated if it hits an empty one, is uniform.
const Row* random_entry(const TreeRoot& root, uint64_t random) {
  constexpr int kFairDrawsMax = 64;
  for (int draws = 0;; ++draws) {
    const bool fair = draws < kFairDrawsMax;
    for (const TreeNode* node = root.node;;) {
      const unsigned used = node->is_leaf() ? node->count : node->count + 1U;
      const unsigned slots = fair && node != root.node ? TreeNode::kEntriesMax + 1 : used;
      if (slots == 0) return nullptr;
      const auto slot = static_cast<unsigned>(splitmix64(random) % slots);
      if (slot >= used) break;
      if (node->is_leaf()) return node->rows[slot];
      node = node->child(slot);
    }
  }
}

}  // namespace kvorum::storage
