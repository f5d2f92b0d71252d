// Change: one step that updates a copy of keys, decoded from a watch event or a FETCH entry.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "client/event.h"
#include "client/fetch.h"

namespace kvorum::client {

// A key, or one of its fields or members.
using Item = std::pair<std::string, std::optional<std::string>>;

struct Change {
  enum class Kind : uint8_t {
    kSet,
    kRemove,
    kExpire,
    kPersist,
    kReplace,  // the event lacks the new content
    kOther,    // of another data type, or an event of a later version
  };

  Kind kind = Kind::kOther;
  uint64_t revision = 0;
  Item item;
  std::string value{};
  Monotonic deadline{0};   // for kExpire; zero if it is unknown
  bool is_member = false;  // the item is a member of a set, not a field
  // The value was too large to be sent. With kReplace, that is a whole collection.
  bool withheld = false;
  uint64_t created = 0;  // the revision that created the key, if a Mirror has read it
};

Change change_of_event(const Event& event);
// Whether the event has come without the string or the element that it has changed.
bool lacks_value(const Event& event);
// The changes that create a key from its entry, which was requested at `asked`.
std::vector<Change> changes_of_entry(const Entry& entry, uint64_t revision, Monotonic asked);
// Until when an item certainly lives. Only the node can tell whether it has expired after that.
Monotonic deadline_after(Monotonic asked, int64_t ttl_ms);
uint64_t revision_of(std::string_view event_id);

}  // namespace kvorum::client
