// Previous: what a change has replaced. Since feature level 10 the history records it with the
// change, so that the change can be undone after older ones are gone.
//
//   previous = head:u8 content      head = kind * 2, plus 1 if the key or field had a deadline
//
// Since level 12, the content of kUnrecorded and kSame is the id of the key's change before this
// one, if the key is not versioned.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "state/event.h"

namespace kvorum::command {

struct Previous {
  // Of the field for an event of a field, otherwise of the key. The numbers are stored.
  enum class Kind : uint8_t {
    kUnrecorded = 0,
    kMissing = 1,
    kString = 2,  // content = bytes
    kPrefix = 3,  // content = size:varint; the start of the event's value, with its delta undone
    kHash = 4,    // content = (field:string value:string)*
    kSame = 5,    // only the deadline has changed
  };

  // Never kPrefix. The result may refer to `buffer`, and to what `event` refers to.
  static Previous of(const HistoryEvent& event, std::string& buffer);
  static Previous stored_in(const HistoryEvent& event);
  static char head(Kind kind, bool had_deadline) {
    return static_cast<char>(2 * static_cast<int>(kind) + (had_deadline ? 1 : 0));
  }
  // The id of the key's change before this one, if it was recorded.
  std::optional<EventId> change() const;

  Kind kind = Kind::kUnrecorded;
  bool had_deadline = false;
  std::string_view content{};
};

}  // namespace kvorum::command
