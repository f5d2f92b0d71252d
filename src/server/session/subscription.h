// Subscription: one name that a client listens to. It belongs to its session. PubSub and WatchFeed
// point to it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/event_id.h"

namespace kvorum::server {

struct Session;
class StateTransfer;

// The prefixes of the channels for keyspace notifications.
inline constexpr std::string_view kKeyspacePrefix = "__keyspace@";
inline constexpr std::string_view kKeyeventPrefix = "__keyevent@";
inline constexpr std::string_view kNotificationPrefixes[] = {
    kKeyspacePrefix,  kKeyeventPrefix,      "__subkeyspace@",
    "__subkeyevent@", "__subkeyspaceitem@", "__subkeyspaceevent@"};

enum class SubscriptionKind : uint8_t { kChannel, kPattern, kShardChannel };

struct Subscription {
  Session* session = nullptr;
  SubscriptionKind kind = SubscriptionKind::kChannel;
  std::string name;  // as the client gave it

  EventId after;       // it gets the changes after this one, as a watch or as notifications
  Monotonic since{0};  // it gets no message that is known to have been published earlier

  // A watch gets changes of keys, not messages.
  bool watch = false;
  std::string target;                     // the key or the glob
  bool marked = false;                    // gets `sync` marks that tell how far it has come
  bool marked_first = false;              // gets a mark with its start before any change
  std::optional<EventId> marked_through;  // the id of its latest `sync` mark
  uint64_t number = 0;                    // counts the watches of its session in their order
  bool from_now = false;                  // `after` is chosen when the feed gets it
  std::shared_ptr<StateTransfer> state;   // only for `@state`
};

// The approximate memory that a subscription with this name takes.
inline size_t cost_of(std::string_view name) {
  constexpr size_t kBytesEach = 600;
  constexpr size_t kCopiesOfName = 4;
  return kBytesEach + kCopiesOfName * name.size();
}

}  // namespace kvorum::server
