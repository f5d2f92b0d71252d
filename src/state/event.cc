#include "state/event.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/check.h"

namespace kvorum::command {

bool EventBatch::keeps(std::string_view key) const {
  return interest_ == nullptr || (keeps_all_ && bytes() < bytes_max_ / 2) || interest_->has(key);
}

void EventBatch::add(EventId id, const EventKind& kind, std::string_view key,
                     std::optional<std::string_view> value) {
  if (!keeps(key)) {
    dropped_any_ = true;
    return;
  }
  // Keep a pointer to the constant itself, because the caller's kind may be a copy.
  const EventKind* known = find_event_kind(kind.number);
  CHECK(known != nullptr, "an event of kind {}", kind.number);
  if (!is_full()) return append(id, *known, key, value);
  const bool is_repeated = (kind.number & events::kRepeated) != 0;
  if (is_repeated && is_last_key(key) && events_.back().abridged) return;
  append(id, *known, key, std::nullopt, true);
}

void EventBatch::drop_unwanted() {
  if (!keeps_all_ || interest_ == nullptr) return;
  size_t kept = 0;
  size_t end = 0;
  const auto move_to_end = [&](size_t from, size_t size) {
    if (from != end) std::memmove(&bytes_[end], &bytes_[from], size);
    end += size;
  };
  // Where the current name was, where it is now, and whether it was moved there.
  size_t old_key_at = SIZE_MAX;
  size_t old_key_size = 0;
  size_t key_at = 0;
  bool is_wanted = false;
  bool is_moved = false;
  for (Piece piece : events_) {
    if (piece.key_at != old_key_at || piece.key_size != old_key_size) {
      old_key_at = piece.key_at;
      old_key_size = piece.key_size;
      is_wanted = interest_->has(key_of(piece));
      is_moved = false;
    }
    if (!is_wanted && piece.kind->number != 0) continue;
    if (!std::exchange(is_moved, true)) {
      key_at = end;
      move_to_end(piece.key_at, piece.key_size);
    }
    move_to_end(piece.end - piece.value_size, piece.value_size);
    piece.key_at = key_at;
    piece.end = end;
    events_[kept++] = piece;
  }
  events_.resize(kept);
  bytes_.resize(end);
  // A queue of batches is limited by their bytes().
  if (bytes_.capacity() > 4 * end) bytes_.shrink_to_fit();
  if (events_.capacity() > 4 * kept) events_.shrink_to_fit();
}

bool EventBatch::wants_long_value(std::string_view key) {
  if (is_full()) return false;
  if (interest_ != nullptr && !interest_->has_value_of(key)) {
    if (!keeps(key)) {
      dropped_any_ = true;
    } else if (without_value_.empty() || without_value_.back() != key) {
      without_value_.emplace_back(key);
      without_value_bytes_ += sizeof(std::string) + key.size();
    }
    return false;
  }
  // Even without a limit, because short commands can change a long string any number of times.
  overflowed_ |= bytes_.size() > kEventBatchBytesMax;
  return !overflowed_;
}

bool EventBatch::may_lack_wanted() const {
  const auto is_wanted = [this](const std::string& key) { return interest_->has_value_of(key); };
  return dropped_any_ || std::ranges::any_of(without_value_, is_wanted);
}

void EventBatch::add_notice(EventId before, const EventKind& notice, std::string_view key,
                            std::string_view value) {
  bool wanted = notices_.replaced_values;
  if (notice.notify == NotifyClass::kKeyMiss) wanted = notices_.misses;
  if (notice.notify == NotifyClass::kNewKey) wanted = notices_.new_keys;
  if (notice.notify == NotifyClass::kHash) wanted = notices_.hash_fields;
  if (wanted) append(before, notice, key, value.empty() ? std::nullopt : std::optional(value));
}

void EventBatch::append(EventId id, const EventKind& kind, std::string_view key,
                        std::optional<std::string_view> value, bool abridged) {
  if (is_full()) {
    // The event that has filled the batch may have been long, so count from its end.
    if (full_at_ == 0 || full_at_ > bytes()) full_at_ = bytes();
    if (bytes() - full_at_ > bytes_max_ / 2) return overflow();
  }
  const bool shares_key = is_last_key(key);
  const size_t key_at = shares_key ? events_.back().key_at : bytes_.size();
  if (!shares_key) bytes_.append(key);
  if (value) bytes_.append(*value);
  events_.push_back({.id = id,
                     .kind = &kind,
                     .key_at = key_at,
                     .value_size = value ? value->size() : 0,
                     .end = bytes_.size(),
                     .key_size = static_cast<uint32_t>(key.size()),
                     .has_value = value.has_value(),
                     .abridged = abridged});
}

HistoryEvent EventBatch::operator[](size_t number) const {
  const Piece& piece = events_[number];
  HistoryEvent event{.id = piece.id, .kind = piece.kind, .key = key_of(piece), .value = {}};
  if (piece.has_value)
    event.value.emplace(bytes_.data() + piece.end - piece.value_size, piece.value_size);
  event.abridged = piece.abridged;
  return event;
}

void EventBatch::cut(size_t size) {
  if (size >= events_.size()) return;
  bytes_.resize(size == 0 ? 0 : events_[size - 1].end);
  events_.resize(size);
  if (!is_full()) full_at_ = 0;
}

}  // namespace kvorum::command
