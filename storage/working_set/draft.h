// Draft: the version of the working set that is being made. It loads what it needs from the
// backing, and keeps changes until they are written back. Between two turns it equals the newest
// version. Used by whoever has the turn.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/store/store.h"
#include "storage/working_set/backing.h"
#include "storage/working_set/change_set.h"
#include "storage/working_set/row_change.h"
#include "storage/working_set/tree.h"
#include "storage/working_set/versions.h"

namespace kvorum::storage {

// The others are indexes and the history, which are mostly written and rarely read.
constexpr bool is_data(Table table) {
  return table == Table::kKeys || table == Table::kElements;
}

class Draft {
 public:
  // Below `roomy_bytes` in memory, a missed row is loaded with its neighbours.
  Draft(PieceHeap& heap, std::unique_ptr<BackingReader> backing, uint64_t roomy_bytes);

  // The value stays valid until the next call has returned.
  std::optional<std::string_view> find(Table table, std::string_view key);
  // Calls `each(key, value)` until it returns false; see BackingReader::walk() about `bound`.
  // `each` may change rows, and the walk shows that. It must stop at a key without `prefix`, and
  // may not get to see that one.
  template <class Each>
  void walk(Table table, Direction direction, std::string_view bound, const Each& each,
            std::string_view prefix = {});
  std::optional<std::string> random_stored_key();

  // The value is `front` followed by `back`. `is_new`: the table has no row with this key.
  void put(Table table, std::string_view key, std::string_view front, std::string_view back,
           bool is_new);
  // The same for rows with ascending keys. Those that fall into one gap are added together.
  void put_ascending(Table table, std::span<const ElementRow> ascending);
  // False if the row is known not to exist.
  bool erase(Table table, std::string_view key);
  // Erases the rows from `first` to `last`. Neither may point into a row.
  void erase_range(Table table, std::string_view first, std::string_view last);
  // Empties all tables but the history.
  void erase_all();
  // Call this after changes, when their arguments are no longer needed.
  void settle() {
    if (walk_ == nullptr) heap_.settle();
  }

  Tree& rows(Table table) { return tables_[static_cast<size_t>(table)].rows; }
  bool has_room() const { return heap_.live_bytes() < roomy_bytes_; }
  // Counts loads, after which there may be something to evict.
  uint64_t loads() const { return loads_; }
  // Whether there was one of keys or elements since the last call.
  bool take_data_missed() { return std::exchange(data_missed_, false); }
  // Of all keys, in memory or not.
  void set_key_count(uint64_t count) { key_count_ = count; }

  // Returns what was noted since the last call. From now on, erasures are noted up to so many
  // bytes.
  SinceCut cut(uint64_t erasure_bytes_max);

  // Sets the tables and what is unwritten. The changes so far will not be rolled back.
  void describe(Version& version);
  void roll_back(const Version& newest);
  // Forgets everything, also changes.
  void forget_all();
  // Retires all pieces. The draft can only be described afterwards.
  void retire_all();

  // The changes so far belong to a write-back. Returns its amount.
  Unwritten freeze();
  // The backing has them.
  void finish_write_back();
  // The versions up to which changes were frozen, and written.
  uint64_t frozen() const { return frozen_; }
  uint64_t written() const { return written_; }

 private:
  struct TableDraft {
    TableDraft(PieceHeap& heap, Table table)
        : rows(heap, is_data(table) ? Piece::kLasting : 0), erasures(heap), ranges(heap) {}
    TableVersion version() const { return {rows.root(), {erasures.root(), ranges.root()}, frozen}; }
    std::array<Tree*, 3> trees() { return {&rows, &erasures, &ranges}; }

    Tree rows;
    Tree erasures;
    Tree ranges;
    TableVersion::Erasures frozen;
  };
  struct Walking {
    Walking(const Walking*& innermost, const std::string_view& place)
        : slot(innermost), outer(std::exchange(innermost, this)), bound(place) {}
    ~Walking() { slot = outer; }
    Walking(const Walking&) = delete;
    Walking& operator=(const Walking&) = delete;
    const Walking*& slot;
    const Walking* const outer;
    const std::string_view& bound;  // may point into a row
  };

  TableDraft& of(Table table) { return tables_[static_cast<size_t>(table)]; }
  // Puts the first row, and perhaps some that follow. Returns how many.
  size_t put_run(Table table, std::span<const ElementRow> ascending);
  void load_key(Table table, std::string_view key);
  void load_row(Table table, std::string_view key);
  // Makes the gaps from `bound` on known, for a few rows.
  void load(Table table, Direction direction, std::string_view bound, std::string_view prefix);
  // Ends before a large row, unless it is at `bound` or the load `must_advance` by it.
  void load_rows(Table table, Direction direction, std::string_view bound, size_t rows_max,
                 bool must_advance, std::string_view prefix = {});
  void begin_load(Table table);
  // For a located key without an entry.
  void add_loaded(Table table, const Row* row, bool marker);
  uint64_t surplus_bytes_max() const { return roomy_bytes_ / 32; }
  void shed_surplus();
  bool is_walked(const Row& row) const;
  void end_surplus();
  void add_marker(Tree& tree, std::string_view key);
  void add_erasure(TableDraft& table, std::string_view key);
  void add_range(TableDraft& table, std::string_view first, std::string_view last);
  void note_erasure(const RowChange& erasure);
  void count(const Row& change, bool added);
  // No view or rollback needs the row's value, and both the next write-back and the next ChangeSet
  // will find the row.
  bool may_overwrite(const Row& row) const {
    return row.changed_since(std::max({heap_.shared(), heap_.cut(), frozen_}));
  }
  bool is_fresh(const Row& row) const {
    return row.is(Piece::kFresh) && row.changed_since(frozen_);
  }
  bool is_new_since_cut(const Row& row) const {
    return row.is(Piece::kNew) && row.changed_since(heap_.cut());
  }

  PieceHeap& heap_;
  const std::unique_ptr<BackingReader> backing_;
  const uint64_t roomy_bytes_;
  std::vector<TableDraft> tables_;
  Unwritten unwritten_;
  uint64_t frozen_ = 0;
  uint64_t written_ = 0;
  uint64_t loads_ = 0;
  bool data_missed_ = false;
  uint64_t key_loads_ = 0;  // of keys that were looked up while there was room
  uint64_t key_count_ = 0;
  const Walking* walk_ = nullptr;  // the innermost one in progress
  // What this version has loaded although memory was full. The first few rows are not listed.
  std::vector<std::pair<Table, std::string>> surplus_;
  uint64_t surplus_bytes_ = 0;
  uint64_t surplus_bytes_shed_ = 0;  // at the last shed_surplus()

  // For the next cut.
  std::optional<std::string> erased_;
  size_t erased_bytes_max_ = 0;
  size_t erased_bytes_committed_ = 0;
  uint64_t put_bytes_ = 0;  // the keys and values of its rows
  uint64_t put_bytes_committed_ = 0;
};

template <class Each>
void Draft::walk(Table table, Direction direction, std::string_view bound, const Each& each,
                 std::string_view prefix) {
  const Walking walking(walk_, bound);
  Tree& tree = rows(table);
  bool passed = false;  // the walk has passed an entry, whose key is `bound`
  uint64_t steps = 0;
  for (;;) {
    TreeCursor cursor;
    bool at_entry = cursor.start(tree.root(), direction, bound);
    if (at_entry && passed) {
      cursor.next();
      at_entry = false;
    }
    for (const uint64_t edits = tree.edits(); edits == tree.edits(); at_entry = false) {
      // Most walks of a write end at their first row.
      if (++steps == 2) cursor.prefetch_rows(direction);
      const TreeEntry entry = cursor.step(direction);
      if (!entry.known && !at_entry) {
        load(table, direction, bound, prefix);
        break;
      }
      if (entry.row == nullptr) return;
      bound = entry.row->key();
      passed = true;
      entry.row->set_used(true);
      if (entry.marker && is_past(prefix, direction, bound)) return;
      if (!entry.marker && !each(bound, entry.row->value())) {
        if (edits == tree.edits()) tree.expect_near(cursor);
        return;
      }
      if (direction == Direction::kBackward && bound.empty()) return;
    }
  }
}

}  // namespace kvorum::storage
