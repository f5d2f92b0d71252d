// PatternIndex: finds the subscriptions that match a text. Exact names are in a hash table, and
// patterns in a radix tree of their literal prefixes. So the cost depends on the number of matches,
// not on the number of subscriptions. Only patterns with is_compared() have to be compared with
// every text that starts with their prefix. The pattern of a watch may be a range of keys instead
// (base/key_selection.h). Used by one thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/glob.h"
#include "base/range_index.h"
#include "base/string_hash.h"
#include "server/session/prefix_tree.h"
#include "server/session/subscription.h"

namespace kvorum::server {

class PatternIndex {
 public:
  using Subscriptions = std::vector<Subscription*>;
  using Visit = std::function<void(Subscription& subscription)>;

  // `name` is a glob if the subscription is a pattern. The subscription must not move until it is
  // removed by the same name.
  void add(std::string_view name, Subscription& subscription);
  void remove(std::string_view name, Subscription& subscription);
  // Visits every subscription that matches `text`, exact names first.
  void for_each_match(std::string_view text, const Visit& visit) const;

  // Whether the prefix of a text is not enough to know that it matches `pattern`.
  static bool is_compared(std::string_view pattern);

 private:
  // Longer literal prefixes are cut to this length, which limits the depth of the tree.
  static constexpr size_t kPrefixBytesMax = 255;

  struct Matched {
    std::unique_ptr<const Glob> glob;  // null if every text with the prefix matches
    Subscriptions subscriptions;
  };
  using Patterns = std::map<std::string, Matched, std::less<>>;

  std::unordered_map<std::string, Subscriptions, StringHash, std::equal_to<>> exact_;
  PrefixTree<Patterns> patterns_;
  RangeIndex<Subscription> ranges_;
};

bool is_compared(const Subscription& subscription);

// `subscriptions` must contain `subscription`. Changes the order of the others.
void remove_subscription(PatternIndex::Subscriptions& subscriptions, Subscription& subscription);

}  // namespace kvorum::server
