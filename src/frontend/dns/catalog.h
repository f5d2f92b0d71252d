// Catalog: a copy of the keys under both prefixes, and the tree of their records. Only changes add
// and remove records. Checks of deadlines merely hide them, because a renewal may still be on its
// way to this node.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "frontend/dns/change.h"
#include "frontend/dns/name_tree.h"

namespace kvorum::dns {

class Catalog {
 public:
  explicit Catalog(const Settings& settings) : settings_(settings), tree_(settings) {}

  // Returns false if the value is malformed.
  bool apply(const Change& change);
  bool has(const std::string& key) const { return keys_.contains(key); }
  NameTree& tree() { return tree_; }
  bool overflows() const { return bytes_ + tree_.bytes() > settings_.options.cache_bytes; }

  void request_check(const Lifetime& lifetime);
  std::set<Item> take_checks() { return std::exchange(checks_, {}); }
  // `ttl_ms` is the reply of PTTL.
  void checked(const Item& item, int64_t ttl_ms, Monotonic asked);

 private:
  struct Key {
    Lifetime lifetime;
    std::map<std::string, Source> sources;  // a string has one, with an empty name
  };

  bool set(const Item& item, const std::string& value);
  void remove(const Item& item);
  void set_deadline(const Item& item, Monotonic deadline);
  Lifetime* lifetime_of(const Item& item);
  std::vector<Source*> sources_of(const Item& item);
  bool publish(const Source& source);
  void retract(const Source& source);

  const Settings& settings_;
  std::map<std::string, Key> keys_;
  NameTree tree_;
  std::set<Item> checks_;
  size_t bytes_ = 0;
};

}  // namespace kvorum::dns
