// The names of watches: `__watch__:<key or glob>`, `__watch__@<id>:…` and `__watch__@now:…`.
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
  // The watch gets the changes after this one; nullopt: from now on.
  std::optional<EventId> after;
};

using command::is_watch_channel;

// `name` must be reserved for watches. Fails with a message if it is malformed.
Result<WatchChannel> parse_watch_channel(std::string_view name);

}  // namespace kvorum::server
