// Subscription: one name that a client listens to. It belongs to its session. PubSub and WatchFeed
// point to it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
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
inline constexpr std::string_view kNotificationPrefixes[] = {
    "__keyspace@",    "__keyevent@",        "__subkeyspace@",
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
  EventId lost_through;                   // it knows that it has missed changes up to this one
  uint64_t number = 0;                    // counts the watches of its session in their order
  bool from_now = false;                  // `after` is chosen when the feed gets it
  std::shared_ptr<StateTransfer> state;   // only for `@state`
};

// Those of one session. Subscribers owns them.
struct SessionSubscriptions {
  // Ordered, so that UNSUBSCRIBE without names confirms them in a stable order.
  using ByName = std::map<std::string, Subscription, std::less<>>;
  ByName channels;
  ByName patterns;
  ByName shard_channels;
  size_t bytes = 0;              // approximately
  size_t compared_patterns = 0;  // see PatternIndex
  // The output is held until a report has counted them (SubscriberReports).
  enum class Report : uint8_t { kNone, kNext, kInFlight };
  Report awaited_report = Report::kNone;
  // What other nodes had published when the input arrived up to here was asked for, and delivered.
  uint64_t messages_asked_to = 0;
  uint64_t messages_arrived_to = 0;

  // As Redis counts them in a confirmation.
  size_t count() const { return channels.size() + patterns.size(); }
};

// The approximate memory that a subscription with this name takes.
inline size_t cost_of(std::string_view name) {
  constexpr size_t kBytesEach = 600;
  constexpr size_t kCopiesOfName = 4;
  return kBytesEach + kCopiesOfName * name.size();
}

}  // namespace kvorum::server
