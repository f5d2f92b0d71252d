// The names of watches: `__watch__:<key or glob>`, `__watch__@<id>:…`, `__watch__@now:…` and
// `__watch__@state:…`.
#pragma once

#include <optional>
#include <string_view>

#include "base/event_id.h"
#include "base/result.h"
#include "command/parse.h"

namespace kvorum::server {

inline constexpr std::string_view kWatchPrefix = "__watch__:";

struct WatchChannel {
  std::string_view target;  // the key or glob
  bool marked = false;      // with `@`: it gets `sync` marks
  bool with_state = false;  // it begins with the keys as they are
  // The watch gets the changes after this one; nullopt: from now on.
  std::optional<EventId> after;
};

using command::is_watch_channel;
inline bool is_state_channel(std::string_view name) {
  return name.starts_with("__watch__@state:");
}

// `name` must be reserved for watches. Fails with a message if it is malformed.
Result<WatchChannel> parse_watch_channel(std::string_view name);

}  // namespace kvorum::server
