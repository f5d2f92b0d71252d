#include "state/history_recorder.h"

#include <algorithm>
#include <limits>

#include "base/check.h"
#include "base/damage.h"
#include "state/space_budget.h"

namespace kvorum::command {

namespace {

// How many more rows an entry may remove than it appended.
constexpr uint64_t kRowsTrimmedMore = 2;
constexpr uint64_t kPreviousRoomMax = 32 << 20;

}  // namespace

bool history_due(const storage::HistoryState& history, UnixMillis now) {
  if (history.oldest == EventId{}) return false;
  if (history.oldest <= history.floor || history.bytes > history.max_bytes) return true;
  return history.max_age_ms != 0 && history.oldest_stamp < now &&
         now - history.oldest_stamp > history.max_age_ms;
}

void HistoryRecorder::begin(storage::Transaction& transaction, UnixMillis stamp) {
  transaction_ = &transaction;
  stamp_ = stamp;
  state_ = transaction.applied_state().history;
  row_.clear();
  recording_ = state_.max_bytes > 0;
  has_left_out_ = false;
  rows_appended_ = 0;
  bytes_appended_ = 0;
  appended_max_ = UINT64_MAX;
  event_bytes_ = 0;
  snapshot_bytes_ = 0;
  rows_to_trim_ = 0;
  previous_.clear();
  if (previous_.capacity() > kHistoryRowBytes) previous_.shrink_to_fit();
  previous_bytes_ = 0;
  const FeatureLevel level = transaction.applied_state().configuration->level;
  has_versioned_prefixes_ = level.has_versioned_prefixes();
  previous_room_ =
      level.has_previous_values() ? std::min(kPreviousRoomMax, state_.max_bytes / 2) : 0;
}

// Positions and the ids of entries stay. A snapshot stays too: it only follows deltas that were
// recorded while the key was versioned, and these cannot be read without it.
void HistoryRecorder::withhold(const EventKind& kind, std::optional<std::string_view>& value) {
  using namespace events;
  const EventKind& first = first_of(kind);
  const auto is = [&first](const auto&... any) { return ((first.number == any.number) || ...); };
  if (!is(kLRem, kLTrim, kXTrim, kXDel, kXSetId)) value.reset();
  if (previous_.empty()) return;
  // What is said about a field would seem to be about the key.
  if (first.notify == NotifyClass::kHash) return previous_.clear();
  const auto head = static_cast<uint8_t>(previous_.front());
  const auto said = static_cast<Previous::Kind>(head / 2);
  using enum Previous::Kind;
  if (said == kMissing || said == kSame || said == kUnrecorded) return;
  previous_.assign(1, Previous::head(kUnrecorded, head % 2 == 1));
}

void HistoryRecorder::record(EventId id, const EventKind& kind, std::string_view key,
                             std::optional<std::string_view> value, const StringChange& change) {
  const bool follows = row_.is_next(id);
  if (!follows && !has_left_out_) {
    CHECK(transaction_->failed(), "event {} does not follow {}", id, row_.last());
    return;
  }
  if (!is_versioned(key)) withhold(kind, value);
  const size_t bytes = key.size() + (value ? value->size() : 0) + change.snapshot.size() +
                       change.delta.size() + previous_.size();
  event_bytes_ += bytes - previous_.size() - change.snapshot.size() + kRowOverheadBytes;
  // The id of a row's first event is its key, so events that share an id (there are more changes
  // than an id can count) must be in the same row.
  if (!follows || (!row_.empty() && row_.bytes() + bytes > kHistoryRowBytes && id != row_.last())) {
    append_row();
    if (is_full()) return leave_gap();
  }
  snapshot_bytes_ += change.snapshot.size();
  row_.add(id, kind, key, value, change, previous_);
  previous_.clear();
}

void HistoryRecorder::append_row() {
  const std::string_view row = row_.finish(stamp_);
  row_appended_ = row_.first();
  transaction_->append_history(row_appended_, row);
  if (state_.oldest == EventId{}) {
    state_.oldest = row_appended_;
    state_.oldest_stamp = stamp_;
  }
  const uint64_t bytes = row.size() + storage::kHistoryKeyBytes;
  state_.bytes += bytes;
  bytes_appended_ += bytes;
  ++rows_appended_;
  row_.clear();
}

void HistoryRecorder::leave_gap() {
  recording_ = false;
  previous_.clear();
  row_.clear();
}

void HistoryRecorder::end_revision(EventId last) {
  state_.last = last;
  if (recording_) {
    if (!row_.empty()) row_.end_revision();
    return;
  }
  state_.floor = last;
  recording_ = state_.max_bytes > 0 && !is_full();
}

void HistoryRecorder::set_policy(uint64_t max_bytes, uint64_t max_age_ms) {
  state_.max_bytes = max_bytes;
  state_.max_age_ms = max_age_ms;
  if (max_bytes == 0) {
    leave_gap();
    state_.floor = state_.last;
  } else if (!recording_) {
    recording_ = !is_full();
  }
}

void HistoryRecorder::trim_more(uint64_t rows) {
  rows_to_trim_ += std::min(rows, std::numeric_limits<uint64_t>::max() - rows_to_trim_);
}

void HistoryRecorder::end() {
  if (!row_.empty()) append_row();
  transaction_->set_history(state_);
  const bool may_trim = rows_appended_ > 0 || rows_to_trim_ > 0;
  if (may_trim && history_due(state_, stamp_)) trim();
}

// An entry removes about as many rows as it appended, or as many bytes if the history is too large.
// So trimming costs about as much as appending, and the history does not outgrow its limit however
// short the oldest rows are.
bool HistoryRecorder::may_trim(EventId first, uint64_t removed, uint64_t freed) const {
  const bool just_appended = rows_appended_ > 0 && first == row_appended_;
  if (just_appended && state_.max_bytes > 0) return false;
  if (!history_due(state_, stamp_)) return false;
  const uint64_t most = rows_appended_ + kRowsTrimmedMore;
  if (removed < most || removed - most < rows_to_trim_) return true;
  return state_.bytes > state_.max_bytes && freed < bytes_appended_;
}

void HistoryRecorder::trim() {
  uint64_t removed = 0;
  uint64_t freed = 0;
  transaction_->trim_history([&](EventId first, std::string_view row) {
    const HistoryRowReader reader(first, row);
    if (!reader.ok()) [[unlikely]] {
      die("the store holds a row of the history that is not one, so its files are damaged. {}",
          kDamageAdvice);
    }
    state_.oldest = first;
    state_.oldest_stamp = reader.stamp();
    if (!may_trim(first, removed, freed)) return false;
    const uint64_t bytes = row.size() + storage::kHistoryKeyBytes;
    ++removed;
    freed += bytes;
    state_.bytes -= bytes;
    state_.floor = std::max(state_.floor, reader.last());
    state_.oldest = {};
    state_.oldest_stamp = 0;
    return true;
  });
  CHECK(state_.bytes == 0 || state_.oldest != EventId{} || transaction_->failed());
  transaction_->set_history(state_);
}

}  // namespace kvorum::command
