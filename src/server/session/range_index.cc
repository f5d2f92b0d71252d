#include "server/session/range_index.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/key_selection.h"
#include "server/session/pattern_index.h"

namespace kvorum::server {

// Keys are ordered by their database first. So an open range ends where the next database begins.
struct RangeIndex::Node {
  using Place = std::pair<uint32_t, std::string>;
  using Range = std::pair<Place, Place>;

  Range range;  // orders the tree
  std::vector<Subscription*> subscriptions;
  std::unique_ptr<Node> left;
  std::unique_ptr<Node> right;
  // Of the tree below this node, including itself.
  const Place* last_end = nullptr;
  int height = 0;
};

namespace {

using RangeNode = RangeIndex::Node;
using RangeTree = std::unique_ptr<RangeNode>;
using PlaceView = std::pair<uint32_t, std::string_view>;

RangeNode::Range range_of(uint32_t database, const KeyBounds& bounds) {
  return {{database, bounds.from}, {bounds.to.empty() ? database + 1 : database, bounds.to}};
}

int height_of(const RangeTree& tree) {
  return tree ? tree->height : 0;
}

void summarize(RangeNode& node) {
  node.height = 1 + std::max(height_of(node.left), height_of(node.right));
  node.last_end = &node.range.second;
  for (const RangeNode* child : {node.left.get(), node.right.get()}) {
    if (child != nullptr && *child->last_end > *node.last_end) node.last_end = child->last_end;
  }
}

using TreeSide = RangeTree RangeNode::*;

// The child on the side `up` becomes the root.
void rotate_tree(RangeTree& tree, TreeSide up, TreeSide down) {
  RangeTree child = std::move((*tree).*up);
  (*tree).*up = std::move((*child).*down);
  summarize(*tree);
  (*child).*down = std::move(tree);
  summarize(*child);
  tree = std::move(child);
}

void rebalance(RangeTree& tree) {
  summarize(*tree);
  const int lean = height_of(tree->left) - height_of(tree->right);
  if (lean >= -1 && lean <= 1) return;
  const TreeSide high = lean > 0 ? &RangeNode::left : &RangeNode::right;
  const TreeSide low = lean > 0 ? &RangeNode::right : &RangeNode::left;
  RangeTree& child = (*tree).*high;
  if (height_of((*child).*low) > height_of((*child).*high)) rotate_tree(child, low, high);
  rotate_tree(tree, high, low);
}

void insert_range(RangeTree& tree, const RangeNode::Range& range, Subscription& subscription) {
  if (!tree) {
    tree = std::make_unique<RangeNode>();
    tree->range = range;
  }
  if (range == tree->range) {
    tree->subscriptions.push_back(&subscription);
  } else {
    insert_range(range < tree->range ? tree->left : tree->right, range, subscription);
  }
  rebalance(tree);
}

RangeTree take_first_range(RangeTree& tree) {
  if (!tree->left) return std::exchange(tree, std::move(tree->right));
  RangeTree first = take_first_range(tree->left);
  rebalance(tree);
  return first;
}

void erase_range(RangeTree& tree, const RangeNode::Range& range, Subscription& subscription) {
  CHECK(tree != nullptr, "a range is undone that was never registered");
  if (range != tree->range) {
    erase_range(range < tree->range ? tree->left : tree->right, range, subscription);
    return rebalance(tree);
  }
  remove_subscription(tree->subscriptions, subscription);
  if (!tree->subscriptions.empty()) return;
  const RangeTree erased = std::move(tree);
  if (!erased->right) {
    tree = std::move(erased->left);
    return;
  }
  tree = take_first_range(erased->right);
  tree->left = std::move(erased->left);
  tree->right = std::move(erased->right);
  rebalance(tree);
}

size_t visit_ranges(const RangeTree& tree, const PlaceView& key, const RangeIndex::Visit& visit) {
  if (!tree) return 0;
  if (PlaceView(*tree->last_end) <= key) return 1;
  const size_t seen = 1 + visit_ranges(tree->left, key, visit);
  if (key < PlaceView(tree->range.first)) return seen;
  if (key < PlaceView(tree->range.second)) {
    for (Subscription* subscription : tree->subscriptions) visit(*subscription);
  }
  return seen + visit_ranges(tree->right, key, visit);
}

}  // namespace

RangeIndex::RangeIndex() = default;
RangeIndex::RangeIndex(RangeIndex&&) noexcept = default;
RangeIndex& RangeIndex::operator=(RangeIndex&&) noexcept = default;
RangeIndex::~RangeIndex() = default;

// Empty ranges are left out, because searches would visit them without finding anything.
void RangeIndex::add(uint32_t database, const KeyBounds& bounds, Subscription& subscription) {
  if (!bounds.empty()) insert_range(root_, range_of(database, bounds), subscription);
}

void RangeIndex::remove(uint32_t database, const KeyBounds& bounds, Subscription& subscription) {
  if (!bounds.empty()) erase_range(root_, range_of(database, bounds), subscription);
}

size_t RangeIndex::for_each_match(uint32_t database, std::string_view key,
                                  const Visit& visit) const {
  return visit_ranges(root_, {database, key}, visit);
}

}  // namespace kvorum::server
