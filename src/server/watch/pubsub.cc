#include "server/watch/pubsub.h"

#include <algorithm>

#include "base/check.h"
#include "base/glob.h"
#include "server/session/authentication.h"
#include "state/database.h"

namespace kvorum::server {

namespace {

// Whether the subscription can match the channel of a keyspace notification.
bool hears_notifications(const Subscription& subscription) {
  if (subscription.kind == SubscriptionKind::kShardChannel) return false;
  const bool pattern = subscription.kind == SubscriptionKind::kPattern;
  const std::string begin = pattern ? literal_prefix(subscription.name).text : subscription.name;
  return std::ranges::any_of(kNotificationPrefixes, [&](std::string_view prefix) {
    return begin.starts_with(prefix) || (pattern && prefix.starts_with(begin));
  });
}

template <class Counts>
void count_down(Counts& counts, const std::string& name) {
  auto found = counts.find(name);
  if (--found->second == 0) counts.erase(found);
}

// All changes of keys are delivered through this function, which checks access.
size_t deliver_change(std::string_view key, Subscription& subscription,
                      const PubSub::Deliver& deliver) {
  const bool other_database =
      subscription.watch &&
      command::split_key(key).database != command::split_key(subscription.target).database;
  if (other_database || !may_see(*subscription.session, key)) return 0;
  deliver(subscription);
  return 1;
}

}  // namespace

PubSub::Exact& PubSub::channels_of(SubscriptionKind kind) {
  return kind == SubscriptionKind::kShardChannel ? shard_channels_ : channels_;
}

void PubSub::subscribe(Subscription& subscription) {
  const bool pattern = subscription.kind == SubscriptionKind::kPattern;
  if (pattern) ++pattern_names_[subscription.name];
  if (subscription.watch) {
    ++watches_;
    if (!pattern) ++watch_channels_[subscription.name];
    return watches_by_key_.add(subscription.target, subscription);
  }
  notified_ += hears_notifications(subscription) ? 1 : 0;
  if (pattern) return patterns_.add(subscription.name, subscription);
  channels_of(subscription.kind)[subscription.name].push_back(&subscription);
}

void PubSub::unsubscribe(Subscription& subscription) {
  const bool pattern = subscription.kind == SubscriptionKind::kPattern;
  if (pattern) count_down(pattern_names_, subscription.name);
  if (subscription.watch) {
    --watches_;
    if (!pattern) count_down(watch_channels_, subscription.name);
    return watches_by_key_.remove(subscription.target, subscription);
  }
  notified_ -= hears_notifications(subscription) ? 1 : 0;
  if (pattern) return patterns_.remove(subscription.name, subscription);
  Exact& channels = channels_of(subscription.kind);
  auto found = channels.find(subscription.name);
  CHECK(found != channels.end(), "a subscription is undone that was never made");
  remove_subscription(found->second, subscription);
  if (found->second.empty()) channels.erase(found);
}

size_t PubSub::deliver_exact(const Exact& table, std::string_view name, const Deliver& deliver) {
  auto found = table.empty() ? table.end() : table.find(name);
  if (found == table.end()) return 0;
  for (Subscription* subscription : found->second) deliver(*subscription);
  return found->second.size();
}

size_t PubSub::publish(std::string_view channel, const Deliver& deliver) const {
  size_t receivers = deliver_exact(channels_, channel, deliver);
  patterns_.for_each_match(channel, [&](Subscription& subscription) {
    deliver(subscription);
    ++receivers;
  });
  return receivers;
}

size_t PubSub::publish_shard(std::string_view channel, const Deliver& deliver) const {
  return deliver_exact(shard_channels_, channel, deliver);
}

size_t notify(const PatternIndex& watches, std::string_view key, const PubSub::Deliver& deliver) {
  size_t receivers = 0;
  watches.for_each_match(key, [&](Subscription& subscription) {
    receivers += deliver_change(key, subscription, deliver);
  });
  return receivers;
}

void PubSub::publish_change(EventId id, std::string_view key, std::string_view channel,
                            const Deliver& deliver) const {
  publish(channel, [&](Subscription& subscription) {
    if (id > subscription.after) deliver_change(key, subscription, deliver);
  });
}

std::vector<std::string> PubSub::channels(std::string_view pattern, bool shard) const {
  std::vector<std::string> names;
  const Glob glob(pattern.empty() ? "*" : pattern);
  auto add = [&](const std::string& name) {
    if (glob.matches(name)) names.push_back(name);
  };
  for (const auto& [name, subscriptions] : shard ? shard_channels_ : channels_) add(name);
  if (!shard) {
    for (const auto& [name, count] : watch_channels_) add(name);
  }
  return names;
}

size_t PubSub::subscribers(std::string_view channel, bool shard) const {
  if (!shard) {
    auto watched = watch_channels_.find(channel);
    if (watched != watch_channels_.end()) return watched->second;
  }
  const Exact& table = shard ? shard_channels_ : channels_;
  auto found = table.find(channel);
  return found == table.end() ? 0 : found->second.size();
}

std::vector<std::string> PubSub::patterns() const {
  std::vector<std::string> names;
  for (const auto& [pattern, count] : pattern_names_) names.push_back(pattern);
  return names;
}

}  // namespace kvorum::server
