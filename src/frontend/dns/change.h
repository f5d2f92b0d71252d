// Change: one step that updates the copy of the keys, decoded from a watch event or a FETCH entry.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "client/event.h"
#include "client/fetch.h"

namespace kvorum::dns {

// A key, or one of its fields or members.
using Item = std::pair<std::string, std::optional<std::string>>;

struct Change {
  enum class Kind : uint8_t {
    kSet,
    kRemove,
    kExpire,
    kPersist,
    kReplace,  // the event lacks the new content
    kOther,    // an event of another data type, or of a later version
  };

  Kind kind = Kind::kOther;
  uint64_t revision = 0;
  Item item;
  std::string value{};
  Monotonic deadline{0};  // for kExpire; zero if it is unknown
};

Change change_of_event(const client::Event& event);
// The changes that create a key from its entry, which was requested at `asked`.
std::vector<Change> changes_of_entry(const client::Entry& entry, uint64_t revision,
                                     Monotonic asked);
Monotonic deadline_after(Monotonic asked, int64_t ttl_ms);
uint64_t revision_of(std::string_view event_id);

}  // namespace kvorum::dns
