#include "storage/working_set/tree_cursor.h"

#include <algorithm>

#include "base/splitmix64.h"

namespace kvorum::storage {
namespace {

// Smaller trees stay in the processor's caches.
constexpr unsigned kPrefetchedLevelsMin = 2;
constexpr size_t kPrefetchedKeysMax = View::kExpectedMax;

[[gnu::always_inline]] inline unsigned child_index(const TreeNode& node, const Probe& probe) {
  const TreeNode::Found found = node.search(probe);
  return found.index + (found.exact ? 1U : 0U);
}

// The row of the entry that may have the key. Unlike a search, this does not wait for a row.
const Row* likely_row(const TreeNode& leaf, const Probe& probe) {
  const unsigned index = leaf.heads_below(probe.head(leaf.prefix_bytes));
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
    if (level <= 2) node->prefetch(level - 1);
  }
  const TreeNode::Found found = node->search(probe);
  path_[0].node = node;
  path_[0].index = found.index;
  return found.exact;
}

// A key between two entries of a node belongs below it.
bool TreeCursor::seek_near(const TreeRoot& root, const Probe& probe) {
  const auto is_inside = [](const TreeNode& node, TreeNode::Found found) {
    return found.exact || (found.index > 0 && found.index < node.count);
  };
  TreeNode::Found found = leaf()->search(probe);
  if (top_ > 0 && !is_inside(*leaf(), found)) {
    const TreeNode::Found above = node(1).search(probe);
    if (top_ > 1 && !is_inside(node(1), above)) return seek(root, probe);
    path_[1].index = above.index + (above.exact ? 1U : 0U);
    path_[0].node = node(1).child(path_[1].index);
    leaf()->prefetch();
    found = leaf()->search(probe);
  }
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

bool TreeCursor::change_leaf(Direction toward) {
  const bool forward = toward == Direction::kForward;
  unsigned level = 1;
  while (level <= top_ && path_[level].index == (forward ? path_[level].node->count : 0U)) ++level;
  if (level > top_) return false;
  forward ? ++path_[level].index : --path_[level].index;
  for (; level > 0; --level) {
    TreeNode* const child = path_[level].node->child(path_[level].index);
    path_[level - 1].node = child;
    path_[level - 1].index = forward ? 0U : child->count;
  }
  const unsigned after = forward ? path_[1].index + 1 : path_[1].index - 1;  // may wrap
  if (after <= path_[1].node->count) path_[1].node->child(after)->prefetch();
  prefetch_rows(toward);
  return true;
}

void TreeCursor::prefetch_rows(Direction toward) const {
  const bool forward = toward == Direction::kForward;
  const unsigned rows = std::min(kRowsAhead, forward ? leaf()->count - index() : index());
  for (unsigned i = 0; i < rows; ++i) {
    prefetch_line(leaf()->rows[forward ? index() + i : index() - 1 - i]);
  }
}

void TreeCursor::prefetch_following_leaves() const {
  if (top_ == 0 || index(1) == node(1).count) return;
  if (index(1) + 1 < node(1).count) node(1).child(index(1) + 2)->prefetch();
  const TreeNode& next = *node(1).child(index(1) + 1);
  for (unsigned i = 0; i < next.count; ++i) prefetch_line(next.rows[i]);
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
  return cursor.entry(cursor.seek(root, Probe(key)));
}

const Row* first_entry_from(const TreeRoot& root, std::string_view key) {
  TreeCursor cursor;
  cursor.seek(root, Probe(key));
  return cursor.next().row;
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
      if (level <= 3) nodes[i]->prefetch(level - 1);
    }
  }
  for (size_t i = 0; i < count; ++i) {
    const auto* row = reinterpret_cast<const char*>(likely_row(*nodes[i], *probes[i]));
    if (row == nullptr) continue;
    prefetch_line(row);
    prefetch_line(row + kCacheLineBytes);
  }
}

// A draw among all slots of each node, repeated if it hits an empty one, is uniform.
TreeEntry random_entry(const TreeRoot& root, uint64_t random) {
  constexpr int kFairDrawsMax = 64;
  for (int draws = 0;; ++draws) {
    const bool fair = draws < kFairDrawsMax;
    for (const TreeNode* node = root.node;;) {
      const unsigned used = node->is_leaf() ? node->count : node->count + 1U;
      const unsigned slots = fair && node != root.node ? TreeNode::kEntriesMax + 1 : used;
      if (slots == 0) return {};
      const auto slot = static_cast<unsigned>(splitmix64(random) % slots);
      if (slot >= used) break;
      if (node->is_leaf()) return {node->rows[slot], node->is_marker(slot), true};
      node = node->child(slot);
    }
  }
}

}  // namespace kvorum::storage
