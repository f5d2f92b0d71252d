#include "server/session/pattern_index.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/key_selection.h"
#include "state/database.h"

namespace kvorum::server {

namespace {

// `name` is qualified if the subscription is a watch.
std::optional<KeyBounds> watched_range(std::string_view name, const Subscription& subscription) {
  const std::string_view text = command::shown_key(name);
  if (!subscription.watch || subscription.kind != SubscriptionKind::kPattern || !is_range(text)) {
    return std::nullopt;
  }
  Result<KeyBounds> bounds = parse_range(text);
  return bounds ? std::optional(std::move(*bounds)) : std::nullopt;
}

// Likewise. The subscription is a pattern, but no range.
std::string subscribed_glob(std::string_view name, const Subscription& subscription) {
  return subscription.watch ? command::qualified_glob(name) : std::string(name);
}

}  // namespace

bool is_compared(const Subscription& subscription) {
  const std::string& name = subscription.watch ? subscription.target : subscription.name;
  return subscription.kind == SubscriptionKind::kPattern && !watched_range(name, subscription) &&
         PatternIndex::is_compared(subscribed_glob(name, subscription));
}

void remove_subscription(PatternIndex::Subscriptions& subscriptions, Subscription& subscription) {
  auto found = std::ranges::find(subscriptions, &subscription);
  CHECK(found != subscriptions.end(), "a subscription is undone that was never made");
  *found = subscriptions.back();
  subscriptions.pop_back();
}

bool PatternIndex::is_compared(std::string_view pattern) {
  const LiteralPrefix prefix = literal_prefix(pattern);
  if (prefix.is_literal()) return false;
  return !prefix.is_prefix() || prefix.text.size() > kPrefixBytesMax;
}

void PatternIndex::add(std::string_view name, Subscription& subscription) {
  if (const std::optional<KeyBounds> range = watched_range(name, subscription)) {
    return ranges_.add(command::split_key(name).database, *range, subscription);
  }
  if (subscription.kind != SubscriptionKind::kPattern) {
    exact_[std::string(name)].push_back(&subscription);
    return;
  }
  const std::string glob = subscribed_glob(name, subscription);
  const LiteralPrefix prefix = literal_prefix(glob);
  if (prefix.is_literal()) {
    exact_[prefix.text].push_back(&subscription);
    return;
  }
  const std::string_view begin = std::string_view(prefix.text).substr(0, kPrefixBytesMax);
  Matched& matched = patterns_[begin][std::string(name)];
  if (matched.subscriptions.empty() && is_compared(glob)) {
    matched.glob = std::make_unique<const Glob>(glob);
  }
  matched.subscriptions.push_back(&subscription);
}

void PatternIndex::remove(std::string_view name, Subscription& subscription) {
  if (const std::optional<KeyBounds> range = watched_range(name, subscription)) {
    return ranges_.remove(command::split_key(name).database, *range, subscription);
  }
  const bool pattern = subscription.kind == SubscriptionKind::kPattern;
  const LiteralPrefix prefix = pattern ? literal_prefix(subscribed_glob(name, subscription))
                                       : LiteralPrefix{std::string(name)};
  if (prefix.is_literal()) {
    auto found = exact_.find(prefix.text);
    CHECK(found != exact_.end(), "a subscription is undone that was never made");
    remove_subscription(found->second, subscription);
    if (found->second.empty()) exact_.erase(found);
    return;
  }
  const std::string_view begin = std::string_view(prefix.text).substr(0, kPrefixBytesMax);
  Patterns* patterns = patterns_.find(begin);
  CHECK(patterns != nullptr, "no patterns at a registered prefix");
  auto found = patterns->find(name);
  CHECK(found != patterns->end(), "a pattern is undone that was never registered");
  remove_subscription(found->second.subscriptions, subscription);
  if (found->second.subscriptions.empty()) patterns->erase(found);
  if (patterns->empty()) patterns_.erase(begin);
}

void PatternIndex::for_each_match(std::string_view text, const Visit& visit) const {
  auto visit_all = [&](const Subscriptions& subscriptions) {
    for (Subscription* subscription : subscriptions) visit(*subscription);
  };
  if (auto exact = exact_.find(text); exact != exact_.end()) visit_all(exact->second);
  patterns_.for_each_prefix_of(text, [&](const Patterns& patterns) {
    for (const auto& [name, matched] : patterns) {
      if (!matched.glob || matched.glob->matches(text)) visit_all(matched.subscriptions);
    }
  });
  if (ranges_.empty()) return;
  const command::QualifiedKey key = command::split_key(text);
  ranges_.for_each_match(key.database, key.key, visit);
}

}  // namespace kvorum::server
