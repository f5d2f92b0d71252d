#include "storage/working_set/tree.h"

#include <algorithm>
#include <vector>

#include "base/check.h"
#include "base/short_bytes.h"

namespace kvorum::storage {
namespace {

constexpr unsigned kEntriesMax = TreeNode::kEntriesMax;
// A node with fewer entries joins a neighbour, if that leaves room for more.
constexpr unsigned kEntriesFew = kEntriesMax / 4;
constexpr unsigned kEntriesJoinedMax = kEntriesMax - kEntriesFew;

constexpr size_t kWholeSeparatorBytesMax = 256;

// The shortest key that is above `low` and at most `high`.
std::string_view separator_between(std::string_view low, std::string_view high) {
  const auto common = std::ranges::mismatch(low, high).in2 - high.begin();
  return high.substr(0, static_cast<size_t>(common) + 1);
}

}  // namespace

void Tree::restore(const TreeRoot& root) {
  root_ = root;
  located_ = false;
  ++edits_;
}

void Tree::clear(bool known) {
  restore({heap_.new_node(flags_, 0), 0});
  root_.node->known = known ? 1 : 0;
}

bool Tree::is_before_next_leaf(std::string_view key) const {
  const Row* const separator = at_.upper_separator();
  return separator == nullptr || compare_bytes(key, separator->key()) < 0;
}

// Whether it is the entry that was located last, or the next of keys that arrive in order. If so,
// it is located.
bool Tree::is_next(std::string_view key) {
  const TreeNode& leaf = *at_.leaf();
  const int order = compare_bytes(key, leaf.rows[at_.index()]->key());
  if (order == 0) return true;
  if (order < 0 || at_.index() + 1 != leaf.count || !is_before_next_leaf(key)) return false;
  at_.path_[0].index = leaf.count;
  exact_ = false;
  return true;
}

TreeEntry Tree::locate(std::string_view key) {
  if (!located_ || !exact_ || !is_next(key)) {
    const Probe probe(key);
    exact_ = located_ ? at_.seek_near(root_, probe) : at_.seek(root_, probe);
    located_ = true;
  }
  return at_.entry(exact_);
}

void Tree::expect_near(const TreeCursor& cursor) {
  at_.top_ = cursor.top_;
  std::copy_n(cursor.path_.begin(), cursor.top_ + 1, at_.path_.begin());
  located_ = true;
  exact_ = false;
}

bool Tree::is_known_toward(Direction direction) const {
  return at_.leaf()->is_known(at_.index() + (direction == Direction::kForward ? 1U : 0U));
}

TreeNode* Tree::own_child(TreeNode& parent, unsigned index) {
  if (!heap_.is_new(*parent.child(index)))
    parent.set_child(index, heap_.renew(*parent.child(index)));
  if (parent.level > 1) static_cast<InnerNode*>(parent.child(index))->forget_count();
  return parent.child(index);
}

// Makes the nodes of the located path changeable, and returns its leaf.
TreeNode* Tree::own_path() {
  ++edits_;
  if (!heap_.is_new(*at_.leaf())) {
    if (!heap_.is_new(*root_.node)) root_.node = heap_.renew(*root_.node);
    at_.path_[at_.top_].node = root_.node;
    for (unsigned level = at_.top_; level > 0; --level) {
      at_.path_[level - 1].node = own_child(*at_.path_[level].node, at_.path_[level].index);
    }
  }
  for (unsigned level = 1; level <= at_.top_; ++level) {
    static_cast<InnerNode*>(at_.path_[level].node)->forget_count();
  }
  return at_.leaf();
}

void Tree::insert(const Row* row, bool marker) {
  TreeNode* const leaf = own_path();
  root_.rows += marker ? 0U : 1U;
  if (leaf->count == kEntriesMax) return split_leaf(row, marker);
  leaf->insert(at_.index(), row, marker);
  exact_ = true;
}

const Row* Tree::gap_end() const {
  const TreeNode& leaf = *at_.leaf();
  return at_.index() < leaf.count ? leaf.rows[at_.index()] : at_.upper_separator();
}

void Tree::insert_run(std::span<const Row* const> run) {
  own_path()->insert_run(at_.index(), run);
  root_.rows += run.size();
  at_.path_[0].index += static_cast<unsigned>(run.size()) - 1;
  exact_ = true;
}

// Keys that arrive in order leave full leaves behind them, also in the middle of the tree.
void Tree::split_leaf(const Row* row, bool marker) {
  TreeNode& left = *at_.leaf();
  const unsigned index = at_.index();
  const bool in_order = index > 0 && index == left.last_inserted;
  const unsigned cut = in_order ? index : kEntriesMax / 2;
  TreeNode& right = *heap_.new_node(flags_, 0);
  left.divide(cut, right);
  if (index <= cut && cut < kEntriesMax) {
    left.insert(index, row, marker);
  } else {
    right.insert(index - cut, row, marker);
  }
  const std::string_view first = right.rows[0]->key();
  const std::string_view last = left.rows[left.count - 1U]->key();
  // The keys that follow in order should stay on the left.
  const bool whole = in_order && first.size() <= kWholeSeparatorBytesMax;
  add_child(1, new_key(whole ? first : separator_between(last, first)), &right);
  located_ = false;
}

// `right` was split off the path's node below `level`.
void Tree::add_child(unsigned level, const Row* separator, TreeNode* right) {
  if (level > at_.top_) {
    CHECK(level < TreeCursor::kLevelsMax);
    TreeNode* const root = heap_.new_node(flags_, level);
    root->set_child(0, root_.node);
    root->insert_child(0, separator, right);
    root_.node = root;
    return;
  }
  TreeNode& node = *at_.path_[level].node;
  const unsigned index = at_.path_[level].index;
  if (node.count < kEntriesMax) return node.insert_child(index, separator, right);
  const bool appends = index == kEntriesMax && node.last_inserted == index;
  const unsigned cut = appends ? kEntriesMax - 1 : kEntriesMax / 2;
  const Row* const rising = node.rows[cut];
  TreeNode& sibling = *heap_.new_node(flags_, level);
  node.divide(cut, sibling);
  if (index <= cut) {
    node.insert_child(index, separator, right);
  } else {
    sibling.insert_child(index - cut - 1, separator, right);
  }
  add_child(level + 1, rising, &sibling);
}

void Tree::replace(const Row* row, bool marker) {
  TreeNode* const leaf = own_path();
  const unsigned index = at_.index();
  root_.rows += leaf->is_marker(index) ? 1U : 0U;
  root_.rows -= marker ? 1U : 0U;
  heap_.retire(std::exchange(leaf->rows[index], row));
  leaf->markers = (leaf->markers & ~(1U << index)) | (marker ? 1U << index : 0);
  leaf->recent |= 1U << index;
}

void Tree::remove() {
  TreeNode* const leaf = own_path();
  root_.rows -= leaf->is_marker(at_.index()) ? 0U : 1U;
  heap_.retire(leaf->rows[at_.index()]);
  leaf->remove(at_.index());
  exact_ = false;
  if (leaf->count < kEntriesFew) rebalance();
}

void Tree::forget() {
  TreeNode* const leaf = own_path();
  if (!leaf->is_marker(at_.index())) leaf->known &= ~(1U << at_.index());
  remove();
}

void Tree::remove_range(std::string_view first, std::string_view last,
                        const FunctionRef<void(const Row&)>& removed) {
  const Probe until(last);
  // Retired separators stay readable.
  for (std::optional<std::string_view> hand = first; hand;) {
    at_.seek(root_, Probe(*hand));
    const Row* const next = at_.upper_separator();
    hand = next != nullptr && next->key() <= last ? std::optional(next->key()) : std::nullopt;
    const TreeNode::Found found = at_.leaf()->search(until);
    const unsigned begin = at_.index();
    const unsigned end = found.index + (found.exact ? 1U : 0U);
    if (begin >= end) continue;
    for (unsigned i = begin; i < end; ++i) prefetch_line(at_.leaf()->rows[i]);
    if (hand) at_.prefetch_following_leaves();
    TreeNode& leaf = *own_path();
    for (unsigned i = end; i-- > begin;) {
      if (!leaf.is_marker(i)) {
        removed(*leaf.rows[i]);
        --root_.rows;
      }
      heap_.retire(leaf.rows[i]);
    }
    leaf.remove_run(begin, end);
    rebalance();
  }
  located_ = false;
}

// Joins the path's node at `level` with a neighbour that has the same parent, if they fit.
bool Tree::join_neighbour(unsigned level) {
  TreeNode& parent = *at_.path_[level + 1].node;
  const unsigned own = at_.path_[level + 1].index;
  const unsigned most = at_.path_[level].node->count == 0 ? kEntriesMax : kEntriesJoinedMax;
  const auto fit = [&](unsigned left) {
    const unsigned separators = level > 0 ? 1 : 0;
    return left < parent.count &&
           separators + parent.child(left)->count + parent.child(left + 1)->count <= most;
  };
  const unsigned left = own > 0 && fit(own - 1) ? own - 1 : own;
  if (!fit(left)) return false;
  const Row* const separator = parent.rows[left];
  const TreeNode* const right = parent.child(left + 1);
  own_child(parent, left)->join(separator, *right);
  parent.remove(left);
  heap_.retire(right);
  if (level == 0) heap_.retire(separator);
  return true;
}

// The path must be changeable.
void Tree::rebalance() {
  for (unsigned level = 0; level < at_.top_ && at_.path_[level].node->count < kEntriesFew;
       ++level) {
    if (join_neighbour(level)) located_ = false;
  }
  while (!root_.node->is_leaf() && root_.node->count == 0) {
    heap_.retire(std::exchange(root_.node, root_.node->child(0)));
    located_ = false;
  }
}

void Tree::mark_known(std::optional<std::string_view> low, std::optional<std::string_view> high) {
  std::vector<std::string_view> markers;  // retired rows stay readable
  at_.seek(root_, Probe(low.value_or("")));
  const Probe end(high.value_or(""));
  unsigned first_gap = low ? at_.index() + 1 : 0;
  for (bool more = true; more; first_gap = 0) {
    const TreeNode::Found found = at_.leaf()->search(end);
    const bool ends = high && found.exact;
    const unsigned last_gap = ends ? found.index : at_.leaf()->count;
    const uint32_t gaps = bits_between(first_gap, last_gap + 1);
    if ((at_.leaf()->known & gaps) != gaps) own_path()->known |= gaps;
    const TreeNode& leaf = *at_.leaf();
    for (unsigned i = at_.index(); leaf.markers != 0 && i <= last_gap; ++i) {
      if (leaf.is_marker(i)) markers.push_back(leaf.rows[i]->key());
    }
    more = !ends && at_.change_leaf(Direction::kForward);
  }
  located_ = false;
  for (const std::string_view marker : markers) remove_if_needless(marker);
}

// The gaps count up to the next entries, also in other leaves, since walks judge them so.
void Tree::remove_if_needless(std::string_view marker) {
  locate(marker);
  TreeCursor before = at_;
  TreeCursor after = at_;
  after.next();
  if (before.previous().known && after.next().known) remove();
}

bool Tree::pass_leaf(std::string& hand) {
  at_.seek(root_, Probe(hand));
  located_ = false;
  const Row* const next = at_.upper_separator();
  hand = next != nullptr ? next->key() : std::string_view();
  for (unsigned i = at_.index(); i < at_.leaf()->count; ++i) prefetch_line(at_.leaf()->rows[i]);
  return next != nullptr;
}

bool Tree::sweep(std::string& hand, const std::function<bool(const Row&)>& evicts) {
  const bool has_next = pass_leaf(hand);
  const TreeNode& seen = *at_.leaf();
  uint32_t evicted = 0;
  for (unsigned i = at_.index(); i < seen.count; ++i) {
    if (seen.is_marker(i) || evicts(*seen.rows[i])) evicted |= 1U << i;
  }
  // A copy brings a spilled leaf back to memory.
  if (evicted == 0 && !seen.is(Piece::kSpilled)) return has_next;
  TreeNode& leaf = *own_path();
  for (unsigned i = leaf.count; i-- > 0;) {
    if ((evicted >> i & 1) == 0) continue;
    if (!leaf.is_marker(i)) {
      leaf.known &= ~(1U << i);
      --root_.rows;
    }
    heap_.retire(leaf.rows[i]);
    leaf.remove(i);
  }
  rebalance();
  return has_next;
}

bool Tree::move_pieces(std::string& hand, const FunctionRef<bool(const Piece&)>& moves) {
  const bool has_next = pass_leaf(hand);
  if (moves(*at_.leaf())) own_path();
  for (unsigned i = at_.index(); i < at_.leaf()->count; ++i) {
    const Row& row = *at_.leaf()->rows[i];
    if (at_.leaf()->is_marker(i) || !moves(row)) continue;
    Row* const copy = new_row(0, row.key(), {}, row.value());
    copy->set_used(row.was_used());
    own_path()->rows[i] = copy;
    heap_.retire(&row);
  }
  return has_next;
}

}  // namespace kvorum::storage
