// CurrentValues: finds the value of an event that the history holds without one, if the key still
// has that value. This is the case if the event is the key's last change, or if only changes of the
// deadline have followed it. Each of those names the change before it (previous.h), so the ids
// decide, and values are never compared. Used by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/event_id.h"
#include "state/event.h"
#include "state/key_store.h"
#include "storage/store/store.h"

namespace kvorum::command {

// What decides, besides a view, whether a stored string may be the value of an event.
struct Present {
  UnixMillis now = 0;  // a key that is due has no value
  uint64_t string_bytes_max = event_string_bytes_max(0);
};

class CurrentValues {
 public:
  struct Source {
    storage::View& view;
    KeyStore& keys;                 // of the view
    const storage::Reader& reader;  // of the view
    Present present;
    size_t& budget;  // what is read is subtracted
  };

  // Whether the event may have left a string, which its row lacks.
  static bool may_complete(const HistoryEvent& event);
  // Gives the event its value if the key still has it. The value is valid until the next call.
  // False: the budget is used up or the view was lost. Call again; each call makes progress.
  bool complete(HistoryEvent& event, const Source& source);

 private:
  std::optional<bool> is_last_write(EventId event, EventId modified, const Source& source);
  bool has_read(EventId id) const;
  void read_row(EventId id, const Source& source);

  // Rows never change, so both stay true. For a change of a deadline: an earlier change of its key,
  // after which the key had the same value.
  std::map<EventId, EventId> earlier_;
  std::map<EventId, EventId> rows_;  // that `earlier_` covers: the first id, by the last
  std::string value_;
};

}  // namespace kvorum::command
