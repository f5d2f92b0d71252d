#include "state/event.h"

#include <algorithm>
#include <cstring>

#include "base/check.h"

namespace kvorum::command {

void EventBatch::add(EventId id, const EventKind& kind, std::string_view key,
                     std::optional<std::string_view> value) {
  if (interest_ != nullptr && !keeps_all_ && !interest_->has(key)) {
    dropped_any_ = true;
    return;
  }
  // Keep a pointer to the constant itself, because the caller's kind may be a copy.
  const EventKind* known = find_event_kind(kind.number);
  CHECK(known != nullptr, "an event of kind {}", kind.number);
  append(id, *known, key, value);
}

void EventBatch::drop_unwanted() {
  if (!keeps_all_ || interest_ == nullptr) return;
  size_t kept = 0;
  size_t end = 0;
  for (size_t i = 0; i < events_.size(); ++i) {
    const HistoryEvent event = (*this)[i];
    if (!event.is_notice() && !interest_->has(event.key)) continue;
    Piece& piece = events_[kept++] = events_[i];
    const size_t gap = piece.key_at - end;
    if (gap > 0) std::memmove(&bytes_[end], &bytes_[piece.key_at], piece.end - piece.key_at);
    piece.key_at -= gap;
    piece.value_at -= gap;
    end = piece.end -= gap;
  }
  events_.resize(kept);
  bytes_.resize(end);
  // A queue of batches is limited by their bytes().
  if (bytes_.capacity() > 4 * end) bytes_.shrink_to_fit();
  if (events_.capacity() > 4 * kept) events_.shrink_to_fit();
}

bool EventBatch::wants_long_value(std::string_view key) {
  constexpr size_t kBytesMax = 64 << 20;
  if (interest_ != nullptr && !interest_->has_value_of(key)) {
    if (keeps_all_ || interest_->has(key)) {
      without_value_.emplace_back(key);
    } else {
      dropped_any_ = true;
    }
    return false;
  }
  overflowed_ |= bytes_.size() > kBytesMax;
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
                        std::optional<std::string_view> value) {
  Piece piece{.id = id, .kind = &kind, .has_value = value.has_value()};
  piece.key_at = bytes_.size();
  bytes_.append(key);
  piece.value_at = bytes_.size();
  if (value) bytes_.append(*value);
  piece.end = bytes_.size();
  events_.push_back(piece);
}

HistoryEvent EventBatch::operator[](size_t number) const {
  const Piece& piece = events_[number];
  const std::string_view bytes = bytes_;
  HistoryEvent event{.id = piece.id, .kind = piece.kind, .key = {}, .value = {}};
  event.key = bytes.substr(piece.key_at, piece.value_at - piece.key_at);
  if (piece.has_value) event.value = bytes.substr(piece.value_at, piece.end - piece.value_at);
  return event;
}

void EventBatch::cut(size_t size) {
  if (size >= events_.size()) return;
  bytes_.resize(events_[size].key_at);
  events_.resize(size);
}

}  // namespace kvorum::command
