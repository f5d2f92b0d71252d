#include "storage/working_set/working_reader.h"

#include "base/check.h"

namespace kvorum::storage {
namespace {

// What is loaded after one view, while the applier may wait: a few milliseconds of work.
constexpr size_t kMissesMax = 64;
constexpr size_t kMissedRowsMax = 4096;
constexpr uint64_t kLoadedValueBytesMax = 1 << 20;
// When memory is full, only one in so many misses is loaded, and only a few rows of it. So reading
// everything once costs little and does not evict what is read often.
constexpr uint32_t kLoadedWhenFull = 16;
constexpr size_t kMissedRowsWhenFull = 64;

}  // namespace

WorkingReader::~WorkingReader() {
  if (version_ != nullptr) close();
}

View& WorkingReader::begin() {
  CHECK(version_ == nullptr, "end() comes before the next begin()");
  if (kind_ == Kind::kShortViews) set_.note_view();
  // After a lost view, the caller tries the same again.
  for (const bool opens = lost_ || kind_ == Kind::kLongViews;; close()) {
    version_ = &slot_.hold();
    lost_ = false;
    if (opens) backing();
    if (!lost_) return *this;
  }
}

void WorkingReader::close() {
  if (std::exchange(backing_open_, false)) backing_->end();
  slot_.release();
  version_ = nullptr;
  has_near_ = false;
}

void WorkingReader::end() {
  CHECK(version_ != nullptr);
  close();
  if (misses_.empty() || !set_.try_load(misses_)) return;
  misses_.clear();
  missed_rows_ = 0;
}

// The backing's view comes first. If no later write-back has begun after that, it has none of one.
BackingReader& WorkingReader::backing() {
  if (backing_open_) return *backing_;
  if (!backing_) backing_ = set_.options_.new_backing_reader();
  backing_->begin();
  backing_open_ = true;
  lost_ = lost_ || set_.backing_is_ahead_of(*version_);
  return *backing_;
}

bool WorkingReader::consistent() const {
  return !lost_ && !(backing_open_ && backing_->renewed() && set_.backing_is_ahead_of(*version_));
}

bool WorkingReader::is_wanted() {
  if (!interrupted_.load(std::memory_order_relaxed) && !(backing_open_ && backing_->in_the_way())) {
    return true;
  }
  lost_ = true;
  --steps_;  // so the next step asks again
  return false;
}

bool WorkingReader::is_worth_loading(std::string_view value) const {
  return value.size() <= std::min(set_.options_.bytes_max / 64, kLoadedValueBytesMax);
}

bool WorkingReader::note_miss(Table table, std::string_view key, Direction direction, size_t rows) {
  if (kind_ == Kind::kLongViews || table == Table::kHistory) return false;
  if (misses_.size() == kMissesMax || missed_rows_ >= kMissedRowsMax) return false;
  if (!set_.has_room() && ++misses_when_full_ % kLoadedWhenFull != 0) return false;
  misses_.push_back({table, std::string(key), direction, rows});
  return true;
}

// Intersections look for members in the order of their rows.
TreeEntry WorkingReader::find_element(std::string_view key) {
  const TreeRoot& elements = root(Table::kElements);
  const Probe probe(key);
  const bool near = std::exchange(has_near_, true);
  return near_.entry(near ? near_.seek_near(elements, probe) : near_.seek(elements, probe));
}

std::optional<std::string_view> WorkingReader::find(Table table, std::string_view key) {
  const TreeEntry entry =
      table == Table::kElements ? find_element(key) : find_entry(root(table), key);
  if (entry.known) [[likely]] {
    if (entry.row == nullptr || entry.marker) return std::nullopt;
    entry.row->set_used(true);
    return entry.row->value();
  }
  if (version_->table(table).is_erased(key)) return std::nullopt;
  const std::optional<std::string_view> value = backing().find(table, key);
  if (!value || is_worth_loading(*value)) note_miss(table, key, Direction::kForward, 0);
  return value;
}

bool WorkingReader::walk_gap(Walk& walk, const Row* end, const VisitElement& each) {
  const auto before = [&walk](std::string_view one, std::string_view other) {
    return walk.direction == Direction::kForward ? one < other : one > other;
  };
  if (removed_rows_left_ == 0) return false;
  if (!walk.stored && note_miss(walk.table, walk.bound, walk.direction, walk.passed ? 2 : 1)) {
    walk.miss = misses_.size() - 1;
    misses_.back().prefix = walk.prefix;
  }
  // The cursor of the last gap is at the entry after that gap, or further.
  if (!walk.stored || (walk.stored->valid() && before(walk.stored->key(), walk.bound))) {
    walk.stored.reset();
    walk.stored = backing().walk(walk.table, walk.direction, walk.bound);
  }
  BackingCursor& stored = *walk.stored;
  if (walk.passed && stored.valid() && stored.key() == walk.bound) stored.advance();
  const TableVersion& table = version_->table(walk.table);
  const size_t rows_max = set_.has_room() ? kMissedRowsMax : kMissedRowsWhenFull;
  for (; stored.valid() && (end == nullptr || before(stored.key(), end->key())); stored.advance()) {
    if (!goes_on() || !stored.key().starts_with(walk.prefix)) return false;
    if (table.is_erased(stored.key())) {
      if (--removed_rows_left_ > 0) continue;
      misses_.clear();  // loading them would step over the same rows
      missed_rows_ = 0;
      return false;
    }
    const std::string_view value = stored.value();
    if (!consistent()) return false;  // the row may be gone, and then `value` is not a row
    if (walk.miss && !is_worth_loading(value)) {
      --misses_[*std::exchange(walk.miss, std::nullopt)].rows;
    }
    if (!each(stored.key(), value)) return false;
    if (removed_rows_left_ == 0) return false;  // a walk within `each` has dropped the misses
    if (walk.miss && missed_rows_ < rows_max) {
      ++missed_rows_;
      ++misses_[*walk.miss].rows;
    }
  }
  return true;
}

}  // namespace kvorum::storage
