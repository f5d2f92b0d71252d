// PubSub: all subscriptions of a loop. Channels and patterns work as in Redis. Watches are found by
// key. Used by one thread.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "server/session/pattern_index.h"
#include "server/session/subscription.h"

namespace kvorum::server {

// Calls `deliver` for every watch of `key` among `watches` whose connection may see the key.
// Returns their number.
size_t notify(const PatternIndex& watches, std::string_view key,
              const PatternIndex::Visit& deliver);

class PubSub {
 public:
  using Deliver = PatternIndex::Visit;

  // The subscription must not move until unsubscribe().
  void subscribe(Subscription& subscription);
  void unsubscribe(Subscription& subscription);

  // Calls `deliver` for every subscription that receives a message on `channel`, exact names first,
  // as in Redis. Returns their number.
  size_t publish(std::string_view channel, const Deliver& deliver) const;
  size_t publish_shard(std::string_view channel, const Deliver& deliver) const;
  // The same for every watch of `key` whose connection may see the key.
  size_t notify(std::string_view key, const Deliver& deliver) const {
    return server::notify(watches_by_key_, key, deliver);
  }
  // Like publish(), for a keyspace notification of the change `id` of `key`. Only for subscriptions
  // that are older than the change and whose connection may see the key.
  void publish_change(EventId id, std::string_view key, std::string_view channel,
                      const Deliver& deliver) const;

  size_t channel_count() const { return channels_.size() + watch_channels_.size(); }
  size_t pattern_count() const { return pattern_names_.size(); }
  size_t watches() const { return watches_; }
  // The number of subscriptions that keyspace notifications can match.
  size_t notified() const { return notified_; }
  bool awaits_messages() const {
    return !channels_.empty() || !shard_channels_.empty() || !pattern_names_.empty();
  }

  // Active channels (or shard channels) that match `pattern`; all for an empty pattern.
  std::vector<std::string> channels(std::string_view pattern, bool shard) const;
  size_t subscribers(std::string_view channel, bool shard) const;
  // The distinct patterns. PUBSUB NUMPAT needs their names, to count each one only once for all
  // loops.
  std::vector<std::string> patterns() const;

 private:
  using Subscriptions = PatternIndex::Subscriptions;
  using Exact = std::unordered_map<std::string, Subscriptions, StringHash, std::equal_to<>>;
  using Counts = std::map<std::string, size_t, std::less<>>;

  Exact& channels_of(SubscriptionKind kind);
  static size_t deliver_exact(const Exact& table, std::string_view name, const Deliver& deliver);

  Exact channels_;
  Exact shard_channels_;
  PatternIndex patterns_;
  PatternIndex watches_by_key_;
  // The number of subscriptions by name: for the channels of watches, and for all patterns.
  Counts watch_channels_;
  Counts pattern_names_;
  size_t watches_ = 0;
  size_t notified_ = 0;
};

}  // namespace kvorum::server
