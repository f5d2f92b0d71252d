// The rows of the event history, as storage::View::for_each_history() returns them. A row holds
// consecutive events of one log entry. Their ids are not stored, but counted from the row's key.
//
//   row   = stamp:varint revisions:varint change:varint event+
//   event = [0 snapshot:string] [1 delta:string] [2 previous:string] head:varint key:string value?
//   head  = kind * 4, plus 2 if a value follows, plus 1 if it is the last event of its revision
//
// Snapshots and deltas exist since feature level 7 (history_values.h), previous.h since level 10.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/event_id.h"
#include "state/event.h"

namespace kvorum::command {

// What an event of a string with chunks may carry. Empty: none.
struct StringChange {
  std::string_view snapshot;
  std::string_view delta;
};

inline void write_event_id(ByteWriter& writer, EventId id) {
  writer.varint(id.revision);
  writer.varint(id.change);
}
inline EventId read_event_id(ByteReader& reader) {
  return {reader.varint(), static_cast<uint32_t>(reader.varint())};
}
// No event lies between the result and `id`, which is not 0-0.
inline EventId just_before(EventId id) {
  return id.change > 0 ? EventId{id.revision, id.change - 1} : EventId{id.revision - 1, UINT32_MAX};
}

// `stamp` is that of the entry. `kind` is a number from event.h. The id of the last event is
// <revision of the first + revisions>-<change>. The last event of a revision is followed by the
// first change of the next revision, any other event by the next change of the same one.
class HistoryRowWriter {
 public:
  bool empty() const { return end() == kHeadRoom; }
  size_t bytes() const { return end() - kHeadRoom; }
  EventId first() const { return first_; }
  EventId last() const { return last_; }
  // Whether the event with this id can be added next.
  bool is_next(EventId id) const;
  void add(EventId id, const EventKind& kind, std::string_view key,
           std::optional<std::string_view> value, const StringChange& change = {},
           std::string_view previous = {});
  // Marks the event that was added last as the last one of its revision.
  void end_revision();
  // Returns the row, which is valid until the next change.
  std::string_view finish(UnixMillis stamp);
  void clear();

 private:
  // Room for the row's head, which is written in front of the events once it is known.
  static constexpr size_t kHeadRoom = 32;
  size_t end() const { return buffer_.size(); }

  std::string buffer_ = std::string(kHeadRoom, '\0');
  size_t last_head_ = 0;
  bool revision_ended_ = false;
  EventId first_;
  EventId last_;
};

// Reads a row without copying it.
class HistoryRowReader {
 public:
  HistoryRowReader(EventId first, std::string_view row);
  UnixMillis stamp() const { return stamp_; }
  EventId last() const { return last_; }
  // False at the end, and if the row is damaged: ok() tells which.
  bool next(HistoryEvent& event);
  bool ok() const { return ok_; }

 private:
  bool read(HistoryEvent& event);

  ByteReader reader_;
  UnixMillis stamp_ = 0;
  EventId next_;
  EventId last_;
  bool met_last_ = false;
  bool ok_ = true;
};

}  // namespace kvorum::command
