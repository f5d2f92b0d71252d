// Event: one message of a watch. It refers to the bytes that it was parsed from. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/glob.h"

namespace kvorum::client {

// The channel of a change, and the name of a history, is this and the key.
inline constexpr std::string_view kChangeChannel = "__watch__:";

// In place of an id: a watch that begins with the keys as they are.
inline constexpr std::string_view kFromState = "state";

struct Event {
  enum class Kind : uint8_t {
    kChange,
    kSync,   // every change up to `id` has been delivered
    kLost,   // the changes after `id` were deleted before they were delivered
    kReset,  // forget all keys; the events up to the next kSync build them again
  };

  // message = name " " id [" " value]
  static Event parse(std::string_view channel, std::string_view message);
  static Event lost(std::string_view after) { return {Kind::kLost, "lost", after}; }

  Kind kind = Kind::kChange;
  std::string_view name{};  // "set", "hdel", "sync", ...
  std::string_view id{};
  std::string_view key{};  // of a change
  std::optional<std::string_view> value{};
};

// The glob for all keys that start with `prefix`.
inline std::string prefix_pattern(std::string_view prefix) {
  return literal_pattern(prefix) + '*';
}

}  // namespace kvorum::client
