// HistoryScan: reads a part of the event history in slices, each from a newer view. The result is
// the same as from a single view: no event is repeated, and none is missing unless it was reported
// as compacted. This works because rows never change, and only the oldest are removed.
//
// Used by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/event_id.h"
#include "config/config.h"
#include "state/current_values.h"
#include "state/history.h"
#include "state/history_values.h"
#include "storage/store/store.h"

namespace kvorum::server {

// Whether `id` names a change that `state` does not have yet. The first and the last id of a
// revision also stand for the revision itself.
bool is_beyond(EventId id, const storage::AppliedState& state);

// The history has all events of this database after the result, and none before.
EventId history_floor(storage::View& view, uint32_t database);
// For a client that needs events before that. Clients take the last word as the id.
std::string compacted_error(storage::View& view, uint32_t database);
command::Present present_of(const Config& config, UnixMillis now);

class HistoryScan {
 public:
  // What a scan remembers about the values that the rows lack.
  struct Values {
    command::HistoryValues rebuilt;
    command::CurrentValues current;
  };

  // Reads the events after `after`, up to `through`. If `needed` is set, the history must be
  // complete after this id. Otherwise the scan begins with the oldest change that still exists.
  static HistoryScan forward(EventId after, EventId through, std::optional<EventId> needed);
  // Reads from `through` back to `from`, both included.
  static HistoryScan backward(EventId from, EventId through, std::optional<EventId> needed);

  // The scan is for one database, so the floor of that one applies. Otherwise it silently lacks
  // the events of caches.
  void set_database(uint32_t database) { database_ = database; }
  // Call this before each slice.
  void set_present(command::Present present) { present_ = present; }
  EventId floor_in(storage::View& view) const;

  enum class Stop : uint8_t {
    kEnd,        // everything was read, or no more is wanted
    kBudget,     // there may be more: continue with a newer view
    kCompacted,  // events that are needed no longer exist
  };
  // Passes every event to `take`, in order, until it returns false. Reads about `budget` bytes of
  // rows and subtracts them from it. `view` must belong to `reader`.
  using Take = std::function<bool(const command::HistoryEvent& event)>;
  // Values that the rows lack, or hold as deltas, are only found for the keys that need them: all
  // by default. Scans that continue each other share `values`.
  using NeedsValue = std::function<bool(std::string_view key)>;
  Stop advance(storage::View& view, const storage::Reader& reader, size_t& budget, const Take& take,
               const NeedsValue& needs_value = {}, Values* values = nullptr);

  // Frees memory while the scan waits.
  void forget_values() { values_ = {}; }

  // For a forward scan. Everything up to here was passed on.
  EventId position() const { return position_; }
  // Also reads what follows, up to `id`.
  void extend(EventId id);
  // The history only begins after `floor`. Moves the position there if it is before. False if the
  // missing events are needed.
  bool skip(EventId floor);
  // Whether a forward scan's next events are before a history that begins after `floor`.
  bool is_overtaken(EventId floor) const {
    return forwards_ && position_ < floor && position_ < through_;
  }

  EventId through() const { return through_; }
  // The newest change that no longer existed when the scan reached it.
  EventId floor() const { return floor_; }

 private:
  HistoryScan(bool forwards, EventId from, EventId through, std::optional<EventId> needed);

  struct Slice;
  Stop advance_forward(Slice& slice);
  Stop advance_backward(Slice& slice, EventId floor);
  bool take_row(Slice& slice, EventId first, std::string_view row);
  bool take_row_back(Slice& slice, EventId first, std::string_view row, EventId lowest);

  bool forwards_;
  // Forwards: everything at or before it was passed on. Backwards: everything at or after it.
  EventId position_;
  EventId from_;  // for a backward scan
  EventId through_;
  std::optional<EventId> needed_;
  std::optional<uint32_t> database_;
  EventId floor_;
  std::vector<command::HistoryEvent> reversed_;  // events of one row
  command::Present present_;
  Values values_;
};

}  // namespace kvorum::server
