#include "base/range_index.h"

#include <ext/pb_ds/assoc_container.hpp>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/key_selection.h"

namespace kvorum {

namespace {

// Keys are ordered by their database first. So an open range ends where the next database begins.
using KeyPlace = std::pair<uint32_t, std::string>;
using KeyPlaceView = std::pair<uint32_t, std::string_view>;
using PlaceRange = std::pair<KeyPlace, KeyPlace>;

PlaceRange range_of(uint32_t database, const KeyBounds& bounds) {
  return {{database, bounds.from}, {bounds.to.empty() ? database + 1 : database, bounds.to}};
}

// Stores in each node the greatest end in its subtree. The tree calls it when a subtree changes.
template <typename ConstNode, typename Node, typename Compare, typename Allocator>
struct LastEndUpdate {
  using metadata_type = const KeyPlace*;

  void operator()(Node node, ConstNode none) const {
    const KeyPlace* last = &(*node)->first.second;
    for (const Node child : {node.get_l_child(), node.get_r_child()}) {
      if (child != none && *child.get_metadata() > *last) last = child.get_metadata();
    }
    const_cast<metadata_type&>(node.get_metadata()) = last;
  }
};

}  // namespace

// Boost.ICL does not fit: its memory grows with the square of the number of overlapping ranges.
struct PointerRanges::Tree : __gnu_pbds::tree<PlaceRange, std::vector<void*>, std::less<>,
                                              __gnu_pbds::rb_tree_tag, LastEndUpdate> {
  size_t search(const node_const_iterator& node, const KeyPlaceView& key,
                FunctionRef<void(void*)> visit) const {
    if (node == node_end()) return 0;
    if (KeyPlaceView(*node.get_metadata()) <= key) return 1;
    const size_t seen = 1 + search(node.get_l_child(), key, visit);
    const auto& [range, values] = **node;
    if (key < KeyPlaceView(range.first)) return seen;
    if (key < KeyPlaceView(range.second)) {
      for (void* value : values) visit(value);
    }
    return seen + search(node.get_r_child(), key, visit);
  }
};

PointerRanges::PointerRanges() = default;
PointerRanges::PointerRanges(PointerRanges&&) noexcept = default;
PointerRanges& PointerRanges::operator=(PointerRanges&&) noexcept = default;
PointerRanges::~PointerRanges() = default;

// Empty ranges are left out, because searches would visit them without finding anything.
void PointerRanges::add(uint32_t database, const KeyBounds& bounds, void* value) {
  if (bounds.empty()) return;
  if (!tree_) tree_ = std::make_unique<Tree>();
  (*tree_)[range_of(database, bounds)].push_back(value);
}

void PointerRanges::remove(uint32_t database, const KeyBounds& bounds, void* value) {
  if (bounds.empty()) return;
  const PlaceRange range = range_of(database, bounds);
  CHECK(tree_ && tree_->find(range) != tree_->end(), "a range is undone that was never registered");
  std::vector<void*>& values = (*tree_)[range];
  CHECK(std::erase(values, value) == 1, "a value is removed that was never added");
  if (values.empty()) tree_->erase(range);
  if (tree_->empty()) tree_.reset();
}

size_t PointerRanges::for_each_match(uint32_t database, std::string_view key,
                                     FunctionRef<void(void*)> visit) const {
  return tree_ ? tree_->search(tree_->node_begin(), {database, key}, visit) : 0;
}

}  // namespace kvorum
