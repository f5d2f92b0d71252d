// WorkingReader: the views of one reading thread. A view is a version of the working set. It takes
// no lock and changes nothing, and reads from the backing what that version does not know.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/working_set/table_view.h"
#include "storage/working_set/working_set.h"

namespace kvorum::storage {

class WorkingReader final : public Reader, public TableView<View, WorkingReader> {
 public:
  enum class Kind : uint8_t {
    // Opens the backing at the first miss, and is lost if a later write-back has begun by then.
    // What it misses is loaded afterwards.
    kShortViews,
    // Opens the backing at once. Does not influence what is in memory.
    kLongViews,
  };

  WorkingReader(WorkingSet& set, Kind kind) : slot_(set.versions_), set_(set), kind_(kind) {}
  ~WorkingReader() override;
  WorkingReader(const WorkingReader&) = delete;
  WorkingReader& operator=(const WorkingReader&) = delete;

  View& begin() override;
  void end() override;
  bool consistent() const override;
  void interrupt() override { interrupted_.store(true, std::memory_order_relaxed); }
  uint64_t limit_removed_rows(uint64_t rows) override {
    return std::exchange(removed_rows_left_, rows);
  }
  const AppliedState& applied_state() override { return version_->state; }

 private:
  friend class TableView<View, WorkingReader>;

  // A walk's way through the backing.
  struct Walk {
    Table table;
    Direction direction;
    std::string_view bound;  // where it began, or the entry that it passed last
    std::string_view prefix;
    bool passed = false;
    std::unique_ptr<BackingCursor> stored = {};
    std::optional<size_t> miss = {};  // its number in `misses_`
  };

  const TreeRoot& root(Table table) const { return version_->table(table).rows; }
  std::optional<std::string_view> find(Table table, std::string_view key);
  void expect(Table table, std::span<const std::string_view> keys) const {
    prefetch_entries(root(table), keys);
  }
  TreeEntry find_element(std::string_view key);
  template <class Each>
  void walk(Table table, Direction direction, std::string_view bound, const Each& each,
            std::string_view prefix = {});
  // Shows the backing's rows up to `end`; null: all. False: the walk ends.
  bool walk_gap(Walk& walk, const Row* end, const VisitElement& each);
  std::optional<std::string> random_stored_key() { return backing().random_key(); }

  BackingReader& backing();
  void close();
  bool goes_on() { return ++steps_ % kStepsUnchecked != 0 || is_wanted(); }
  bool is_wanted();
  bool is_worth_loading(std::string_view value) const;
  // False: it will not be loaded.
  bool note_miss(Table table, std::string_view key, Direction direction, size_t rows);

  static constexpr uint32_t kStepsUnchecked = 64;

  Versions::Slot slot_;
  WorkingSet& set_;
  const Kind kind_;
  const Version* version_ = nullptr;
  std::unique_ptr<BackingReader> backing_;  // made at its first use
  bool backing_open_ = false;
  bool lost_ = false;
  bool has_near_ = false;
  TreeCursor near_;  // at the element that this view has looked up last
  uint32_t steps_ = 0;
  uint64_t removed_rows_left_ = UINT64_MAX;
  std::atomic<bool> interrupted_{false};
  std::vector<WorkingSet::Miss> misses_;
  size_t missed_rows_ = 0;  // of `misses_`
  uint32_t misses_when_full_ = 0;
};

template <class Each>
void WorkingReader::walk(Table table, Direction direction, std::string_view bound, const Each& each,
                         std::string_view prefix) {
  Walk way{table, direction, bound, prefix};
  TreeCursor cursor;
  bool at_entry = cursor.start(root(table), direction, bound);
  for (cursor.prefetch_rows(direction); goes_on(); at_entry = false) {
    const TreeEntry entry = cursor.step(direction);
    if (!entry.known && !at_entry && !walk_gap(way, entry.row, std::cref(each))) return;
    if (entry.row == nullptr) return;
    way.bound = entry.row->key();
    way.passed = true;
    if (kind_ == Kind::kShortViews) entry.row->set_used(true);
    if (entry.marker ? is_past(prefix, direction, way.bound)
                     : !each(way.bound, entry.row->value())) {
      return;
    }
    if (direction == Direction::kBackward && way.bound.empty()) return;
  }
}

}  // namespace kvorum::storage
