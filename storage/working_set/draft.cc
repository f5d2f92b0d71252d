#include "storage/working_set/draft.h"

#include <algorithm>
#include <cstring>
#include <string>
#include <utility>

#include "base/check.h"
#include "storage/working_set/changed_rows.h"
#include "storage/working_set/tree_ranks.h"

namespace kvorum::storage {
namespace {

// A row's share of its leaf.
constexpr uint64_t kEntryBytes = 26;

}  // namespace

Draft::Draft(PieceHeap& heap, std::unique_ptr<BackingReader> backing, uint64_t roomy_bytes)
    : heap_(heap), backing_(std::move(backing)), roomy_bytes_(roomy_bytes) {
  tables_.reserve(kTableCount);
  while (tables_.size() < kTableCount) {
    TableDraft& table = tables_.emplace_back(heap, static_cast<Table>(tables_.size()));
    for (Tree* tree : table.trees()) tree->clear(tree != &table.rows);
  }
}

std::optional<std::string_view> Draft::find(Table table, std::string_view key) {
  TreeEntry entry = rows(table).locate(key);
  if (!entry.known) [[unlikely]] {
    if (of(table).version().is_erased(key)) return std::nullopt;
    load_key(table, key);
    entry = rows(table).locate(key);
  }
  if (entry.row == nullptr || entry.marker) return std::nullopt;
  entry.row->set_used(true);
  return entry.row->value();
}

void Draft::add_marker(Tree& tree, std::string_view key) {
  if (tree.locate(key).row == nullptr) tree.insert(tree.new_key(key), true);
}

std::optional<std::string> Draft::random_stored_key() {
  backing_->begin();
  std::optional<std::string> key = backing_->random_key();
  backing_->end();
  return key;
}

void Draft::count(const Row& change, bool added) {
  const uint64_t bytes = PieceHeap::bytes_of(change) + kEntryBytes;
  unwritten_.bytes += added ? bytes : -bytes;
  added ? ++unwritten_.rows : --unwritten_.rows;
  if (change.is(Piece::kErasure)) {
    unwritten_.erasure_bytes += bytes;
  } else if (change.changed_since(heap_.cut())) {
    const uint64_t content = uint64_t{change.key_bytes} + change.value_bytes;
    put_bytes_ += added ? content : -content;
  }
}

// An erasure of the same key stays: it hides the stored row if this one is erased again.
void Draft::put(Table table, std::string_view key, std::string_view front, std::string_view back,
                bool is_new) {
  Tree& tree = rows(table);
  const TreeEntry entry = tree.locate(key);
  const Row* const old = entry.marker ? nullptr : entry.row;
  CHECK(old == nullptr || !is_new, "a new row of table {} exists already", static_cast<int>(table));
  if (old != nullptr && may_overwrite(*old) && walk_ == nullptr &&
      old->value_bytes == front.size() + back.size()) {
    char* const value = const_cast<Row*>(old)->text() + key.size();
    // `back` may be a part of the old value.
    if (!back.empty()) std::memmove(value + front.size(), back.data(), back.size());
    front.copy(value, front.size());
    return;
  }
  const bool fresh = old != nullptr ? is_fresh(*old) : entry.known || is_new;
  const bool since_cut = old != nullptr ? is_new_since_cut(*old) : fresh;
  const int flags = Piece::kChange | (fresh ? Piece::kFresh : 0) | (since_cut ? Piece::kNew : 0) |
                    (table == Table::kHistory ? Piece::kOfHistory : 0);
  Row* const row = tree.new_row(static_cast<uint8_t>(flags), key, front, back);
  row->used = old != nullptr ? 1 : 0;
  count(*row, true);
  if (old != nullptr && old->changed_since(frozen_)) count(*old, false);
  entry.row != nullptr ? tree.replace(row, false) : tree.insert(row, false);
}

void Draft::put_ascending(Table table, std::span<const ElementRow> ascending) {
  while (!ascending.empty()) ascending = ascending.subspan(put_run(table, ascending));
}

size_t Draft::put_run(Table table, std::span<const ElementRow> ascending) {
  // A run computes the heads of its whole leaf again.
  constexpr size_t kRunRowsMin = 4;
  Tree& tree = rows(table);
  const TreeEntry entry = tree.locate(ascending.front().key);
  auto run =
      ascending.first(entry.row == nullptr ? std::min<size_t>(tree.room(), ascending.size()) : 0);
  if (const Row* const end = run.empty() ? nullptr : tree.gap_end()) {
    const auto after = std::ranges::lower_bound(run, end->key(), {}, &ElementRow::key);
    run = {run.begin(), after};
  }
  if (run.size() < kRunRowsMin) {
    put(table, ascending.front().key, {}, ascending.front().value, false);
    return 1;
  }
  const int flags = Piece::kChange | (entry.known ? Piece::kFresh | Piece::kNew : 0);
  std::array<const Row*, TreeNode::kEntriesMax> made{};
  for (size_t i = 0; i < run.size(); ++i) {
    CHECK(i == 0 || run[i - 1].key < run[i].key);
    made[i] = tree.new_row(static_cast<uint8_t>(flags), run[i].key, {}, run[i].value);
    count(*made[i], true);
  }
  tree.insert_run(std::span(made).first(run.size()));
  return run.size();
}

bool Draft::erase(Table table, std::string_view key) {
  Tree& tree = rows(table);
  const TreeEntry entry = tree.locate(key);
  if (entry.known && (entry.row == nullptr || entry.marker)) return false;
  if (entry.row == nullptr || !is_fresh(*entry.row)) add_erasure(of(table), key);
  if (entry.row == nullptr || !is_new_since_cut(*entry.row)) {
    note_erasure({RowChange::Kind::kErase, table, key});
  }
  if (entry.row == nullptr) return true;
  if (entry.row->changed_since(frozen_)) count(*entry.row, false);
  // Otherwise the front of a queue would be forgotten with each pop.
  if (tree.is_known_toward(Direction::kForward) != tree.is_known_toward(Direction::kBackward)) {
    tree.replace(tree.new_key(key), true);
  } else {
    tree.remove();
  }
  return true;
}

void Draft::add_erasure(TableDraft& table, std::string_view key) {
  if (table.erasures.locate(key).row != nullptr) return;
  const Row* const erasure = heap_.new_row(Piece::kChange | Piece::kErasure, key, {}, {});
  count(*erasure, true);
  table.erasures.insert(erasure, false);
}

void Draft::erase_range(Table table, std::string_view first, std::string_view last) {
  Tree& tree = rows(table);
  const bool all_known = count_rows(tree.root(), first, std::string(last) + '\0').has_value();
  uint64_t stored = 0;
  tree.remove_range(first, last, [&](const Row& row) {
    stored += is_fresh(row) ? 0U : 1U;
    if (row.changed_since(frozen_)) count(row, false);
  });
  if (stored > 0 || !all_known) add_range(of(table), first, last);
  // They take no memory, but the write-back has to remove each, and must not fall far behind.
  unwritten_.rows += stored;
  unwritten_.bytes += stored * kEntryBytes;
  unwritten_.erasure_bytes += stored * kEntryBytes;
  note_erasure({RowChange::Kind::kEraseRange, table, first, last});
  add_marker(tree, first);
  add_marker(tree, last);
  tree.mark_known(first, last);
}

// Joins it with those that it overlaps. Retired rows stay readable.
void Draft::add_range(TableDraft& table, std::string_view first, std::string_view last) {
  for (const Row* other = first_entry_from(table.ranges.root(), first);
       other != nullptr && other->value() <= last;
       other = first_entry_from(table.ranges.root(), first)) {
    first = std::min(first, other->value());
    last = std::max(last, other->key());
    table.ranges.locate(other->key());
    table.ranges.remove();
  }
  const Row* const range = heap_.new_row(Piece::kChange | Piece::kErasure, last, {}, first);
  count(*range, true);
  table.ranges.locate(last);
  table.ranges.insert(range, false);
}

void Draft::note_erasure(const RowChange& erasure) {
  if (!erased_) return;
  append_change(*erased_, erasure);
  if (erased_->size() > erased_bytes_max_) erased_.reset();
}

SinceCut Draft::cut(uint64_t erasure_bytes_max) {
  SinceCut since{heap_.cut(), std::exchange(erased_, std::string()), put_bytes_};
  heap_.cut_before_new();
  erased_bytes_max_ = erasure_bytes_max;
  erased_bytes_committed_ = 0;
  put_bytes_ = put_bytes_committed_ = 0;
  return since;
}

// No gap becomes unknown before a row is evicted, and so before the backing is emptied too.
void Draft::erase_all() {
  for (const Table which : {Table::kKeys, Table::kCreated, Table::kDeadlines, Table::kElements}) {
    for (ChangedRows gone(rows(which).root(), frozen_); gone.row() != nullptr; gone.advance()) {
      count(*gone.row(), false);
    }
    for (Tree* tree : of(which).trees()) {
      heap_.retire_tree(tree->root().node);
      tree->clear(true);
    }
  }
  unwritten_.erased_all = true;
  erased_.reset();
}

void Draft::describe(Version& version) {
  end_surplus();
  erased_bytes_committed_ = erased_ ? erased_->size() : 0;
  for (size_t i = 0; i < kTableCount; ++i) version.tables[i] = tables_[i].version();
  put_bytes_committed_ = put_bytes_;
  version.unwritten = unwritten_;
}

void Draft::roll_back(const Version& newest) {
  for (size_t i = 0; i < kTableCount; ++i) {
    for (const Tree* tree : tables_[i].trees()) heap_.free_new(tree->root().node);
    tables_[i].rows.restore(newest.tables[i].rows);
    tables_[i].erasures.restore(newest.tables[i].erased.keys);
    tables_[i].ranges.restore(newest.tables[i].erased.ranges);
  }
  if (erased_) erased_->resize(erased_bytes_committed_);
  end_surplus();
  heap_.roll_back();
  put_bytes_ = put_bytes_committed_;
  unwritten_ = newest.unwritten;
}

void Draft::retire_all() {
  finish_write_back();
  for (TableDraft& table : tables_) {
    for (const Tree* tree : table.trees()) heap_.retire_old_tree(tree->root().node);
  }
}

void Draft::forget_all() {
  retire_all();
  for (TableDraft& table : tables_) {
    for (Tree* tree : table.trees()) tree->clear(tree != &table.rows);
  }
  unwritten_ = {};
  key_loads_ = 0;
  frozen_ = written_ = heap_.version();
}

Unwritten Draft::freeze() {
  CHECK(frozen_ == written_, "one write-back at a time");
  for (TableDraft& table : tables_) {
    table.frozen = table.version().erased;
    table.erasures.clear(true);
    table.ranges.clear(true);
  }
  frozen_ = heap_.version();
  return std::exchange(unwritten_, {});
}

void Draft::finish_write_back() {
  for (TableDraft& table : tables_) {
    const TableVersion::Erasures frozen = std::exchange(table.frozen, {});
    if (frozen.keys.node == nullptr) continue;
    heap_.retire_old_tree(frozen.keys.node);
    heap_.retire_old_tree(frozen.ranges.node);
  }
  written_ = frozen_;
}

}  // namespace kvorum::storage
