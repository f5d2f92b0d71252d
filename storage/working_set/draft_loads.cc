// How the draft loads rows from the backing, and drops them again if a transaction reads more than
// memory holds.

#include <functional>

#include "storage/working_set/draft.h"

namespace kvorum::storage {
namespace {

// About a page of the engine, which costs more to read than these rows do.
constexpr size_t kBlockRows = 64;
constexpr size_t kBlockRowsWhenFull = 8;
constexpr size_t kBlockBytes = 32 << 10;
// The neighbours of a key are rarely used with it. So keys are loaded one by one, until that has
// cost about as much as loading all of them in long blocks would.
constexpr uint64_t kKeysPerSingleLoad = 32;
constexpr size_t kKeyBlockRows = 256;

// A key at which a walk is_past() the prefix, and that is not beyond any other such key.
std::string fence_of(std::string_view prefix, Direction direction) {
  if (direction == Direction::kBackward) return std::string(prefix);
  std::string fence(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (!fence.empty()) ++fence.back();
  return fence;
}

}  // namespace

void Draft::begin_load(Table table) {
  ++loads_;
  data_missed_ |= is_data(table);
  if (surplus_bytes_ - surplus_bytes_shed_ > surplus_bytes_max()) shed_surplus();
  backing_->begin();
}

// The backing may be halfway through a write-back. That only changes rows which have an entry or an
// erasure here, and those are not loaded.
void Draft::load_key(Table table, std::string_view key) {
  begin_load(table);
  const bool of_keys = table == Table::kKeys;
  if (has_room() && (!of_keys || ++key_loads_ > key_count_ / kKeysPerSingleLoad)) {
    load_rows(table, Direction::kForward, key, of_keys ? kKeyBlockRows : kBlockRows, false);
    // More new keys are likely to fall into the same gap.
    if (rows(table).locate(key).marker && !key.empty()) {
      load_rows(table, Direction::kBackward, key, 1, false);
    }
  } else {
    load_row(table, key);
  }
  backing_->end();
}

void Draft::load(Table table, Direction direction, std::string_view bound,
                 std::string_view prefix) {
  begin_load(table);
  load_rows(table, direction, bound, has_room() ? kBlockRows : kBlockRowsWhenFull, true, prefix);
  backing_->end();
}

void Draft::load_rows(Table table, Direction direction, std::string_view bound, size_t rows_max,
                      bool must_advance, std::string_view prefix) {
  Tree& tree = rows(table);
  const TableVersion erased = of(table).version();
  std::optional<std::string> last;  // none: the table ends
  std::string previous;
  size_t loaded = 0;
  size_t bytes = 0;
  for (auto stored = backing_->walk(table, direction, bound); stored->valid(); stored->advance()) {
    const std::string_view key = stored->key();
    // A marker ends this walk and later ones, so that they need not load a large neighbour.
    if (!key.starts_with(prefix) && stored->value().size() > kBlockBytes) {
      if (std::string fence = fence_of(prefix, direction); fence != key && fence != bound) {
        last = std::move(fence);
        break;
      }
    }
    const bool needed = key == bound || (must_advance && loaded == 0);
    if (!needed && stored->value().size() > kBlockBytes) {
      last = loaded > 0 ? std::string_view(previous) : bound;
      break;
    }
    previous = key;
    const TreeEntry entry = tree.locate(key);
    const bool rest_known = entry.row != nullptr && tree.is_known_toward(direction);
    if (!entry.known && !erased.is_erased(key)) {
      add_loaded(table, tree.new_row(0, key, stored->value(), {}), false);
    }
    bytes += key.size() + stored->value().size();
    if (key != bound && (++loaded >= rows_max || bytes >= kBlockBytes || rest_known)) {
      last = key;
      break;
    }
  }
  std::optional<std::string_view> first;
  if (direction == Direction::kForward || !bound.empty()) first = bound;
  // A backward walk leaves out its bound, which may have a row too.
  if (first && direction == Direction::kBackward && !tree.locate(bound).known &&
      !erased.is_erased(bound)) {
    load_row(table, bound);
  }
  if (first) add_marker(tree, *first);
  if (last) add_marker(tree, *last);
  direction == Direction::kForward ? tree.mark_known(first, last) : tree.mark_known(last, first);
}

// For a key in a gap that is not known.
void Draft::load_row(Table table, std::string_view key) {
  const std::optional<std::string_view> value = backing_->find(table, key);
  Tree& tree = rows(table);
  tree.locate(key);
  add_loaded(table, value ? tree.new_row(0, key, *value, {}) : tree.new_key(key), !value);
}

void Draft::add_loaded(Table table, const Row* row, bool marker) {
  rows(table).insert(row, marker);
  if (has_room()) return;
  surplus_bytes_ += PieceHeap::bytes_of(*row);
  if (surplus_bytes_ > surplus_bytes_max()) surplus_.emplace_back(table, row->key());
}

// A row that was used since the last call stays, because the caller may still have its value.
void Draft::shed_surplus() {
  surplus_bytes_shed_ = surplus_bytes_;
  std::erase_if(surplus_, [this](const auto& listed) {
    Tree& tree = rows(listed.first);
    const Row* const row = tree.locate(listed.second).row;
    if (row == nullptr || row->is(Piece::kChange)) return true;
    if (row->was_used() || is_walked(*row)) {
      row->set_used(false);
      return false;
    }
    tree.forget();
    return true;
  });
  heap_.settle_except([this](const Row& row) { return is_walked(row); });
}

bool Draft::is_walked(const Row& row) const {
  const std::less_equal<> not_after;
  const char* const end = row.value().data() + row.value().size();
  for (const Walking* walk = walk_; walk != nullptr; walk = walk->outer) {
    const char* const place = walk->bound.data();
    if (not_after(row.key().data(), place) && not_after(place, end)) return true;
  }
  return false;
}

// From here on, eviction takes care of these rows.
void Draft::end_surplus() {
  surplus_.clear();
  surplus_bytes_ = surplus_bytes_shed_ = 0;
}

}  // namespace kvorum::storage
