// Moment: a place in an archive, as an operator names it. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/event_id.h"
#include "base/result.h"

namespace kvorum::maintenance::archive {

struct Moment {
  enum class Kind : uint8_t { kEnd, kTime, kEvent };

  Kind kind = Kind::kEnd;
  UnixMillis time = 0;
  EventId id = {};
  bool before = false;  // what happened at this time, or in this event's revision, is left out

  // The last time whose entries belong to it.
  UnixMillis last_time() const { return before ? time - 1 : time; }
  std::string text() const;
};

//   moment = "now" | event id | (date ("T" | " "))? hh:mm (:ss (.fraction)?)? zone?
//   date   = yyyy-mm-dd                                   without it: the day of `now`
//   zone   = " "? ("Z" | "UTC" | ("+" | "-") hh (":"? mm)?)    without it: this process's
//
// A local time that does not exist, exists twice, or is in an unknown zone is an error.
Result<Moment> parse_moment(std::string_view text, UnixMillis now);

}  // namespace kvorum::maintenance::archive
