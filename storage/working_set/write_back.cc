#include "storage/working_set/write_back.h"

#include <array>
#include <deque>
#include <utility>
#include <vector>

namespace kvorum::storage {
namespace {

// The engine cannot evict the pages that an open transaction has changed.
constexpr size_t kStepRowsMax = 64;
constexpr size_t kStepBytesMax = 256 << 10;

// The changes in a tree that were born after a version, in order. Older nodes have none.
class ChangedRows {
 public:
  ChangedRows(const TreeRoot& root, uint64_t since) : since_(since) {
    enter(root.node);
    advance();
  }

  // Null after the last one.
  const Row* row() const { return row_; }
  void advance() {
    row_ = nullptr;
    while (row_ == nullptr && !path_.empty()) {
      const TreeNode& node = *path_.back().first;
      const unsigned index = path_.back().second++;
      if (index >= (node.is_leaf() ? node.count : node.count + 1U)) {
        path_.pop_back();
      } else if (!node.is_leaf()) {
        enter(node.child(index));
      } else if (node.rows[index]->changed_since(since_)) {
        row_ = node.rows[index];
      }
    }
  }

 private:
  void enter(const TreeNode* node) {
    if (node->born() <= since_) return;
    path_.emplace_back(node, 0);
    for (unsigned i = 0; node->is_leaf() && i < node->count; ++i) prefetch_line(node->rows[i]);
  }

  const uint64_t since_;
  std::vector<std::pair<const TreeNode*, unsigned>> path_;  // each with its next entry or child
  const Row* row_ = nullptr;
};

class ChangeList {
 public:
  ChangeList(BackingWriter& backing, size_t listed_max)
      : backing_(backing), listed_max_(listed_max) {}

  void add(size_t table, const Row* change) {
    listed_[table].push_back(change);
    if (++count_ >= listed_max_) write();
  }
  void write() {
    for (size_t table = 0; table < kTableCount; ++table) {
      while (!listed_[table].empty()) write_step(static_cast<Table>(table), listed_[table]);
    }
    count_ = 0;
  }

 private:
  void write_step(Table table, std::deque<const Row*>& listed) {
    step_.clear();
    for (size_t bytes = 0; step_.size() < kStepRowsMax && !listed.empty(); listed.pop_front()) {
      const Row& row = *listed.front();
      bytes += row.bytes();
      if (bytes > kStepBytesMax && !step_.empty()) break;
      step_.push_back(
          {row.key(), row.is(Piece::kErasure) ? std::nullopt : std::optional(row.value())});
    }
    backing_.write(table, step_);
  }

  BackingWriter& backing_;
  const size_t listed_max_;
  std::array<std::deque<const Row*>, kTableCount> listed_;
  size_t count_ = 0;
  std::vector<BackingChange> step_;
};

// A row is newer than an erasure of the same key.
void list_changes(const Version& frozen, size_t table, uint64_t written, ChangeList& list) {
  ChangedRows rows(frozen.tables[table].rows, written);
  ChangedRows erasures(frozen.tables[table].frozen_erasures, 0);
  while (rows.row() != nullptr || erasures.row() != nullptr) {
    int order = rows.row() == nullptr ? 1 : -1;
    if (rows.row() != nullptr && erasures.row() != nullptr) {
      order = rows.row()->key().compare(erasures.row()->key());
    }
    list.add(table, order <= 0 ? rows.row() : erasures.row());
    if (order <= 0) rows.advance();
    if (order >= 0) erasures.advance();
  }
}

}  // namespace

void write_changes(const Version& frozen, uint64_t written, size_t listed_max,
                   const std::function<void()>& release, BackingWriter& backing) {
  ChangeList list(backing, listed_max);
  for (size_t table = 0; table < kTableCount; ++table) list_changes(frozen, table, written, list);
  release();
  list.write();
}

}  // namespace kvorum::storage
