#include "storage/working_set/eviction.h"

namespace kvorum::storage {
namespace {

// After a part of a round, one that clears the marks and one that evicts, only changes are left.
constexpr int kRoundsMax = 3;

}  // namespace

bool Eviction::needs_room() const {
  return heap_.live_bytes() > bytes_max_ && (rounds_ < kRoundsMax || loads_ != draft_.loads());
}

// Indexes and the history leave memory at once.
void Eviction::written_back() {
  rounds_ = 0;
  passes_left_ = 0;
  for (size_t i = 0; i < kTableCount; ++i) {
    if (heap_.has_spilled() || (!is_data(static_cast<Table>(i)) && !passes_[i]))
      passes_[i].emplace();
    passes_left_ += passes_[i] ? 1U : 0U;
  }
}

bool Eviction::sweep_leaf(Table table, std::string& hand) {
  return draft_.rows(table).sweep(hand, [written = draft_.written()](const Row& row) {
    if (row.changed_since(written)) return false;
    if (row.is(Piece::kSpilled) || row.is(Piece::kOfHistory) || !row.was_used()) return true;
    row.set_used(false);
    return false;
  });
}

void Eviction::turn_hand() {
  if (loads_ != draft_.loads()) rounds_ = 0;
  loads_ = draft_.loads();
  if (sweep_leaf(static_cast<Table>(table_), hand_)) return;
  table_ = (table_ + 1) % kTableCount;
  if (table_ == 0) ++rounds_;
}

void Eviction::continue_pass() {
  size_t table = kTableCount - 1;
  while (!passes_[table]) --table;
  if (sweep_leaf(static_cast<Table>(table), *passes_[table])) return;
  passes_[table].reset();
  --passes_left_;
}

void Eviction::sweep(size_t leaves_max) {
  for (size_t leaves = 0; leaves < leaves_max && has_work(); ++leaves) {
    passes_left_ > 0 ? continue_pass() : turn_hand();
  }
}

}  // namespace kvorum::storage
