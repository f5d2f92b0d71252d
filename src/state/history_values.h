// HistoryValues: rebuilds the values of events that the history holds as deltas. A delta is the xor
// of a string before and after a change, so it works in both directions. The value of an event is a
// later state of the string with the deltas in between undone. That state is a snapshot in the
// history, or else the stored string. Only the oldest rows are ever removed, so every event that
// the history holds can be rebuilt. Used by one thread.
//
//   delta    = body:id previous:id size:varint (offset:varint xor:string)*
//   snapshot = body:id last_delta:id bytes
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/event_id.h"
#include "state/event.h"
#include "storage/store/store.h"

namespace kvorum::command {

struct DeltaHead {
  EventId body;
  EventId previous;   // the string's change before this one, which may not be a delta
  uint64_t size = 0;  // of the string afterwards, which is never less than before
};
// The caller appends the bytes after each of these.
void begin_delta(std::string& out, const DeltaHead& head);
void begin_change(std::string& out, uint64_t offset, uint64_t bytes);
void begin_snapshot(std::string& out, EventId body, EventId last_delta);

// Does or undoes a change. `value` has at least the size after it.
void toggle_delta(std::string& value, std::string_view delta);
void xor_into(char* target, std::string_view bytes);

class HistoryValues {
 public:
  // `event` has a delta, and is above the floor of `view`, which belongs to `reader`. The value is
  // valid until the next call. What is read is subtracted from `budget`. nullopt: the budget is
  // used up or the view was lost. Call again; what was done so far is not repeated.
  std::optional<std::string_view> value_of(const HistoryEvent& event, storage::View& view,
                                           const storage::Reader& reader, size_t& budget);

 private:
  using Version = std::pair<EventId, EventId>;  // a body, and the delta after which it is
  struct Known {
    std::string value;
    std::string delta;  // the one that led to it
  };
  struct Source;

  std::optional<std::string> from_neighbour(Version wanted, std::string_view delta);
  std::optional<std::string> from_later(const HistoryEvent& event, EventId body, Source& source);
  std::optional<EventId> load_snapshot(Version wanted, Source& source, std::string& value);
  bool search_snapshot(Version wanted, Source& source);
  bool index_row(EventId first, std::string_view row, Source& source);
  Known take(std::map<Version, Known>::iterator known);

  // Values that were rebuilt last, so that a scan applies one delta for each event.
  std::map<Version, Known> known_;
  size_t known_bytes_ = 0;
  // The events that carry snapshots, among those in a range of the history that only grows.
  std::map<Version, EventId> snapshots_;
  std::optional<EventId> indexed_from_;
  EventId indexed_through_;
};

}  // namespace kvorum::command
