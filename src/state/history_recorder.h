// HistoryRecorder: maintains the event history while log entries are executed. It records changes,
// and removes rows that are too old or exceed the size limit. Its decisions depend on the entry and
// the state alone. Owned by the executor.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/event_id.h"
#include "state/event.h"
#include "state/history.h"
#include "state/previous.h"
#include "state/versioned_keys.h"
#include "storage/store/store.h"

namespace kvorum::command {

// The maximum size of a row. A larger event has a row to itself.
inline constexpr size_t kHistoryRowBytes = 64 << 10;
// Limits on what is recorded for one entry, or one part of it: the bytes, and the keys of a
// FLUSHALL. Changes beyond these limits are not recorded, and the floor rises above them.
inline constexpr uint64_t kHistoryEntryBytesMax = 64 << 20;
inline constexpr uint64_t kHistoryFlushKeysMax = 1 << 20;

// Whether an expire-due item at `now` would remove rows.
bool history_due(const storage::HistoryState& history, UnixMillis now);

class HistoryRecorder {
 public:
  // Call it before the first item of an entry or part. Discards anything that was not ended.
  void begin(storage::Transaction& transaction, UnixMillis stamp);
  // For a disk with little room: how much this entry or part may record of what its changes
  // replace, and of everything before it leaves a gap.
  void limit_growth(uint64_t previous_bytes, uint64_t bytes) {
    previous_room_ = std::min(previous_room_, previous_bytes);
    appended_max_ = bytes;
  }
  void set_versioned(VersionedKeys keys) { versioned_ = std::move(keys); }
  // Whether the key's values are recorded. `key` may be qualified.
  bool is_versioned(std::string_view key) const { return versioned_.has(key); }
  // Whether a change only names the key's change before it, and need not read what it replaces.
  // Below feature level 12, that content uses previous_room() before it is dropped.
  bool names_previous(std::string_view key) const {
    return has_versioned_prefixes_ && !is_versioned(key);
  }
  // Grows with each recorded event, by about its size without what it has replaced.
  uint64_t event_bytes() const { return event_bytes_; }
  // Whether events are recorded at the moment. add() checks this too.
  bool recording() const { return recording_; }
  void add(EventId id, const EventKind& kind, std::string_view key,
           std::optional<std::string_view> value, const StringChange& change = {}) {
    if (recording_) record(id, kind, key, value, change);
  }
  // Instead of add(), for an event of a cache. The floor stays: see Caches::floor_of().
  void leave_out() {
    previous_.clear();
    has_left_out_ = true;
  }
  // For the next event. It is dropped unless its content fits into previous_room().
  void note_previous(const Previous& previous) {
    if (previous.content.size() >= previous_room()) return;
    previous_.clear();
    previous_.push_back(Previous::head(previous.kind, previous.had_deadline));
    previous_.append(previous.content);
    use_previous_room(previous_.size() + kPreviousFrameBytes);
  }
  // What is left for this entry or part. So a mass deletion does not displace the whole history.
  uint64_t previous_room() const { return recording_ ? previous_room_ : 0; }
  void use_previous_room(uint64_t bytes) {
    previous_room_ -= std::min(bytes, previous_room_);
    previous_bytes_ += bytes;
  }
  // Whether readers may still get this event after the current revision.
  bool holds(EventId id) const { return recording_ && id > state_.floor; }
  // Does not record the changes of this revision.
  void leave_gap();
  // `last` is the id of the revision's last change.
  void end_revision(EventId last);
  // That of the newest revision that has ended.
  EventId last() const { return state_.last; }
  void set_policy(uint64_t max_bytes, uint64_t max_age_ms);
  // Lets end() remove up to `rows` more rows.
  void trim_more(uint64_t rows);
  // Call it after the last item of the entry or part.
  void end();

 private:
  static constexpr size_t kPreviousFrameBytes = 2;

  void record(EventId id, const EventKind& kind, std::string_view key,
              std::optional<std::string_view> value, const StringChange& change);
  void withhold(const EventKind& kind, std::optional<std::string_view>& value);
  void append_row();
  // Snapshots stand for the values of earlier events, so they only count beyond the history's size.
  bool is_full() const {
    const uint64_t snapshots = std::min(snapshot_bytes_, state_.max_bytes);
    return bytes_appended_ >
           std::min(kHistoryEntryBytesMax + previous_bytes_ + snapshots, appended_max_);
  }
  void trim();
  bool may_trim(EventId first, uint64_t removed, uint64_t freed) const;

  storage::Transaction* transaction_ = nullptr;
  UnixMillis stamp_ = 0;
  storage::HistoryState state_;
  HistoryRowWriter row_;
  std::string previous_;
  VersionedKeys versioned_;
  bool has_versioned_prefixes_ = false;
  bool recording_ = false;
  // For the current entry or part.
  bool has_left_out_ = false;
  uint64_t rows_appended_ = 0;
  uint64_t bytes_appended_ = 0;
  uint64_t appended_max_ = UINT64_MAX;
  uint64_t event_bytes_ = 0;
  uint64_t snapshot_bytes_ = 0;
  uint64_t previous_bytes_ = 0;
  uint64_t previous_room_ = 0;
  EventId row_appended_;  // first event of the row appended last
  uint64_t rows_to_trim_ = 0;
};

}  // namespace kvorum::command
