// Catalog: a copy of the keys under both prefixes, and the tree of their records. Only changes add
// and remove records. Checks of deadlines merely hide them, because a renewal may still be on its
// way to this node. When memory runs out, the largest group (records.h) is left out.
// The states of checks are sources without records. Their changes add and remove their instance.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "client/change.h"
#include "frontend/dns/name_tree.h"

namespace kvorum::dns {

using client::Change;
using client::Item;

class Catalog {
 public:
  explicit Catalog(const Settings& settings)
      : settings_(settings), parser_(settings), tree_(settings) {}

  // Returns why something in the value is skipped, or nothing.
  std::string apply(const Change& change);
  bool has(const std::string& key) const { return keys_.contains(key); }
  NameTree& tree() { return tree_; }
  bool overflows() const { return bytes_ + tree_.bytes() > settings_.options.cache_bytes; }
  // Returns the name of the group. Nothing if none has a large share of the memory.
  std::optional<std::string> leave_out_largest();
  // Whether the records of this name are missing for that reason.
  bool is_left_out(std::string_view name) const;
  // Whether such a group has changed so that it may fit now.
  bool may_fit_again() const { return may_fit_again_; }

  void request_check(const Lifetime& lifetime);
  std::set<Item> take_checks() { return std::exchange(checks_, {}); }
  // `ttl_ms` is the reply of PTTL.
  void checked(const Item& item, int64_t ttl_ms, Monotonic asked);

 private:
  struct Key {
    Lifetime lifetime;
    std::map<std::string, Source> sources;  // a string has one, with an empty name
  };

  std::string set(const Change& change);
  std::string update(const Change& change);
  void leave_out(const std::string& group);
  void remove(const Item& item);
  void set_deadline(const Item& item, Monotonic deadline);
  Lifetime* lifetime_of(const Item& item);
  std::vector<Source*> sources_of(const Item& item);
  void publish(Source& source, const std::vector<Record>& records);
  void retract(const Source& source);
  // Before the source is erased, or gets another value.
  void forget(Source& source);
  std::vector<Record> records_of(const Source& source, client::Health health);

  // The beginning of the keys of an instance's states.
  std::string states_folder(const Source& instance) const;
  // Also points the instance to the states of its TTL checks.
  client::Health judge(Source& instance, const client::InstanceDetails& details);
  std::vector<Source*> instances_of(const RecordParser::State& state);
  void judge_again(Source& instance);
  const Source* state_at(const std::string& folder, std::string_view leaf) const;
  client::Health health_in(const std::string& folder,
                           const std::vector<client::Check>& checks) const;
  void update_node(const Change& change);
  void judge_node(const std::string& name);

  const Settings& settings_;
  RecordParser parser_;
  std::map<std::string, Key, std::less<>> keys_;
  // By states_folder(), which does not tell the name of a member.
  std::set<std::pair<std::string, Source*>> members_;
  // The nodes of Consul's catalog. An instance is no healthier than its node.
  std::map<std::string, std::vector<client::Check>> node_checks_;
  std::map<std::string, client::Health, std::less<>> unhealthy_nodes_;
  std::set<std::pair<std::string_view, Source*>> on_named_nodes_;
  NameTree tree_;
  std::set<Item> checks_;
  size_t bytes_ = 0;
  std::set<std::string, std::less<>> groups_left_out_;
  std::map<std::string, bool, std::less<>> names_left_out_;  // true: also those below it
  bool may_fit_again_ = false;
};

}  // namespace kvorum::dns
