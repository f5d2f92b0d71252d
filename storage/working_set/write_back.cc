#include "storage/working_set/write_back.h"

#include <array>
#include <deque>
#include <string>
#include <vector>

#include "storage/working_set/changed_rows.h"

namespace kvorum::storage {
namespace {

// The engine cannot evict the pages that an open transaction has changed.
constexpr size_t kStepRowsMax = 64;
constexpr size_t kStepBytesMax = 256 << 10;

// Only the backing knows which rows it has in a range.
void erase_stored(Table table, const Row& range, BackingReader& stored, BackingWriter& backing) {
  std::vector<std::string> keys;
  std::vector<BackingChange> step;
  for (std::string hand(range.value());; hand = keys.back() + '\0') {
    keys.clear();
    stored.begin();
    size_t bytes = 0;
    for (auto at = stored.walk(table, Direction::kForward, hand);
         at->valid() && at->key() <= range.key(); at->advance()) {
      bytes += keys.emplace_back(at->key()).size() + at->value().size();
      if (keys.size() == kStepRowsMax || bytes >= kStepBytesMax) break;
    }
    stored.end();
    if (keys.empty()) return;
    step.clear();
    for (const std::string& key : keys) step.push_back({key, std::nullopt});
    backing.erase_neighbours(table, step);
  }
}

class ChangeList {
 public:
  ChangeList(const Version& frozen, BackingReader& stored, BackingWriter& backing,
             size_t listed_max)
      : stored_(stored), backing_(backing), listed_max_(listed_max) {
    for (size_t table = 0; table < kTableCount; ++table) {
      ranges_[table].emplace(frozen.tables[table].frozen.ranges, 0);
    }
  }

  void add(size_t table, const Row* change) {
    listed_[table].push_back(change);
    if (++count_ >= listed_max_) write();
  }
  void write() {
    for (size_t table = 0; table < kTableCount; ++table) {
      // A row within a range is newer than the range's erasure.
      for (ChangedRows& ranges = *ranges_[table]; ranges.row() != nullptr; ranges.advance()) {
        erase_stored(static_cast<Table>(table), *ranges.row(), stored_, backing_);
      }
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

  BackingReader& stored_;
  BackingWriter& backing_;
  const size_t listed_max_;
  std::array<std::deque<const Row*>, kTableCount> listed_;
  std::array<std::optional<ChangedRows>, kTableCount> ranges_;
  size_t count_ = 0;
  std::vector<BackingChange> step_;
};

// A row is newer than an erasure of the same key.
void list_changes(const Version& frozen, size_t table, uint64_t written, ChangeList& list) {
  ChangedRows rows(frozen.tables[table].rows, written);
  ChangedRows erasures(frozen.tables[table].frozen.keys, 0);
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
                   const std::function<void()>& release, BackingReader& stored,
                   BackingWriter& backing) {
  ChangeList list(frozen, stored, backing, listed_max);
  for (size_t table = 0; table < kTableCount; ++table) list_changes(frozen, table, written, list);
  release();
  list.write();
}

}  // namespace kvorum::storage
