#include "storage/working_set/tree_ranks.h"

#include <bit>
#include <limits>

namespace kvorum::storage {
namespace {

// Passes rows in ascending order. Its functions return false once it has stopped: at the row after
// those that it had to pass, or at a gap that is not known.
class RowCounter {
 public:
  explicit RowCounter(uint64_t rows) : left_(rows) {}

  uint64_t left() const { return left_; }
  const Row* found() const { return found_; }

  // The entries from `first` up to `end`, and the gaps from `first_gap` to `end`.
  bool pass_entries(const TreeNode& leaf, unsigned first, unsigned first_gap, unsigned end) {
    unsigned rows = end - first;
    if (leaf.markers != 0) {
      rows -= static_cast<unsigned>(std::popcount(leaf.markers & bits_between(first, end)));
    }
    if (rows <= left_) {
      left_ -= rows;
      return is_known(leaf, first_gap, end);
    }
    unsigned at = first;
    while (leaf.is_marker(at) || left_-- > 0) ++at;
    if (is_known(leaf, first_gap, at)) found_ = leaf.rows[at];
    return false;
  }

  bool pass_children(const TreeNode& parent, unsigned first, unsigned end) {
    if (parent.level == 1) return pass_leaves(parent, first, end);
    for (unsigned i = first; i < end; ++i) {
      if (!pass_inner(*static_cast<const InnerNode*>(parent.child(i)))) return false;
    }
    return true;
  }

 private:
  static bool is_known(const TreeNode& leaf, unsigned first_gap, unsigned last_gap) {
    const uint32_t gaps = bits_between(first_gap, last_gap + 1);
    return (leaf.known & gaps) == gaps;
  }

  bool pass_leaves(const TreeNode& parent, unsigned first, unsigned end) {
    for (unsigned i = first; i < end; ++i) prefetch_line(parent.child(i));
    for (unsigned i = first; i < end; ++i) {
      const TreeNode& leaf = *parent.child(i);
      if (!pass_entries(leaf, 0, 0, leaf.count)) return false;
    }
    return true;
  }

  bool pass_inner(const InnerNode& node) {
    const std::optional<uint64_t> counted = node.counted();
    if (counted && *counted <= left_) {
      left_ -= *counted;
      return true;
    }
    const uint64_t before = left_;
    if (!pass_children(node, 0, node.count + 1U)) return false;
    node.note_count(before - left_);
    return true;
  }

  uint64_t left_;
  const Row* found_ = nullptr;
};

// Passes what follows the cursor below its node at level `above`.
bool pass_rest(RowCounter& counter, const TreeCursor& from, bool exact, unsigned above) {
  const TreeNode& leaf = *from.leaf();
  if (!counter.pass_entries(leaf, from.index(), from.index() + (exact ? 1U : 0U), leaf.count)) {
    return false;
  }
  for (unsigned level = 1; level < above; ++level) {
    const TreeNode& node = from.node(level);
    if (!counter.pass_children(node, from.index(level) + 1, node.count + 1U)) return false;
  }
  return true;
}

bool pass_between(RowCounter& counter, const TreeCursor& from, bool exact, const TreeCursor& to) {
  if (from.leaf() == to.leaf()) {
    const unsigned first_gap = from.index() + (exact ? 1U : 0U);
    return counter.pass_entries(*from.leaf(), from.index(), first_gap, to.index());
  }
  unsigned fork = 1;  // the lowest level at which both paths have the same node
  while (&from.node(fork) != &to.node(fork)) ++fork;
  if (!pass_rest(counter, from, exact, fork) ||
      !counter.pass_children(from.node(fork), from.index(fork) + 1, to.index(fork))) {
    return false;
  }
  for (unsigned level = 1; level < fork; ++level) {
    if (!counter.pass_children(to.node(level), 0, to.index(level))) return false;
  }
  return counter.pass_entries(*to.leaf(), 0, 0, to.index());
}

}  // namespace

std::optional<uint64_t> count_rows(const TreeRoot& root, std::string_view start,
                                   std::string_view end) {
  constexpr uint64_t kAll = std::numeric_limits<uint64_t>::max();
  if (end <= start) return 0;
  TreeCursor to;
  to.seek(root, Probe(end));
  TreeCursor from;
  const bool exact = from.seek(root, Probe(start));
  RowCounter counter(kAll);
  if (!pass_between(counter, from, exact, to)) return std::nullopt;
  return kAll - counter.left();
}

const Row* row_after(const TreeRoot& root, std::string_view start, uint64_t skipped) {
  TreeCursor from;
  const bool exact = from.seek(root, Probe(start));
  RowCounter counter(skipped);
  pass_rest(counter, from, exact, from.top() + 1);
  return counter.found();
}

}  // namespace kvorum::storage
