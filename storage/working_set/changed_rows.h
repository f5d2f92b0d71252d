// ChangedRows: the changes in a published tree that were born after a version, in order.
#pragma once

#include <bit>
#include <cstdint>
#include <utility>
#include <vector>

#include "storage/working_set/tree_cursor.h"

namespace kvorum::storage {

class ChangedRows {
 public:
  // kRecent reads fewer rows. For it, `since` must be the last cut before the tree's version.
  enum class Among : uint8_t { kAll, kRecent };

  ChangedRows(const TreeRoot& root, uint64_t since, Among among = Among::kAll)
      : since_(since), among_(among) {
    enter(root.node);
    advance();
  }

  // Null after the last one.
  const Row* row() const { return row_; }
  void advance() {
    for (row_ = nullptr; row_ == nullptr;) {
      if (entries_ != 0) {
        const Row* const row = leaf_->rows[static_cast<size_t>(std::countr_zero(entries_))];
        entries_ &= entries_ - 1;
        if (row->changed_since(since_)) row_ = row;
      } else if (path_.empty()) {
        return;
      } else if (path_.back().second > path_.back().first->count) {
        path_.pop_back();
      } else {
        enter(path_.back().first->child(path_.back().second++));
      }
    }
  }

 private:
  // Older nodes have no such changes.
  void enter(const TreeNode* node) {
    if (node->born() <= since_) return;
    if (!node->is_leaf()) {
      path_.emplace_back(node, 0);
      for (unsigned i = 0; i <= node->count; ++i) prefetch_line(node->child(i));
      return;
    }
    leaf_ = node;
    entries_ = bits_between(0, node->count) & (among_ == Among::kRecent ? node->recent : ~0U);
    for (uint32_t left = entries_; left != 0; left &= left - 1) {
      prefetch_line(node->rows[static_cast<size_t>(std::countr_zero(left))]);
    }
  }

  const uint64_t since_;
  const Among among_;
  std::vector<std::pair<const TreeNode*, unsigned>> path_;  // inner nodes, each with its next child
  const TreeNode* leaf_ = nullptr;
  uint32_t entries_ = 0;  // of `leaf_` that are still to come
  const Row* row_ = nullptr;
};

}  // namespace kvorum::storage
