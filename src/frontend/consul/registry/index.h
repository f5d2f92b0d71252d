// Index: the registry's keys by service, node and check, with the revisions that blocking queries
// compare. Used by the port's thread. Pointers into it are valid until its next change.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/change.h"
#include "frontend/consul/registry/record.h"
#include "frontend/consul/waits.h"

namespace kvorum::consul::registry {

template <class T>
using ByName = std::map<std::string, T, std::less<>>;

// The order of replies.
struct ByNodeAndId {
  bool operator()(const Record* a, const Record* b) const;
};
using Records = std::set<const Record*, ByNodeAndId>;
// Keys of different services can claim the same id.
using RecordsById = std::multimap<std::string_view, const Record*>;

struct Node {
  // Nodes of agents have no address of their own, and always pass serfHealth.
  bool is_agent() const { return is_common || record == nullptr || record->address.empty(); }

  std::string_view name;
  bool is_common = false;
  const Record* record = nullptr;
  RecordsById instances;
  RecordsById check_owners;
  ByName<size_t> services;  // the number of instances
};

struct ServiceSummary {
  size_t instances = 0;
  ByName<size_t> tags;
};

// What a query can wait for.
inline constexpr std::string_view kSummaryTopic = "registry summary";
inline constexpr std::string_view kValuesTopic = "registry values";
inline constexpr std::string_view kNodesTopic = "registry nodes";
inline constexpr std::string_view kChecksTopic = "registry checks";
inline constexpr std::string_view kFailingTopic = "registry failing";
std::string service_topic(std::string_view service);
std::string node_topic(std::string_view node);

class Index {
 public:
  Index(const Config& config, Waits& waits);

  void clear();
  void apply(const client::Change& change);
  // Deletions before this revision have left no trace, so no topic is older.
  void set_loaded_at(uint64_t revision) { loaded_at_ = revision; }
  uint64_t revision_of(std::string_view topic) const;

  const Config& config() const { return config_; }
  const std::vector<std::string>& prefixes() const { return prefixes_; }
  const ByName<Node>& nodes() const { return nodes_; }
  const Node* node(std::string_view name) const;
  // As in Consul, the name matches in any letter case.
  const Records& instances_of(std::string_view service) const;
  const ByName<ServiceSummary>& summary() const { return summary_; }
  const Records& failing() const { return failing_; }
  const Record* string_at(std::string_view key) const;
  bool has_under(std::string_view prefix) const;
  std::vector<const Record*> under(std::string_view prefix) const;
  // The leaves that exist for a subject, whose state_key() with an empty leaf is `folder`.
  std::vector<std::string_view> leaves_in(std::string_view folder) const;

 private:
  using Places = std::multimap<std::string_view, std::unique_ptr<Record>>;

  void apply_state(const client::Change& change, size_t prefix_bytes);
  void apply_value(const client::Change& change, size_t prefix_bytes);
  std::vector<Places::iterator> replaced_by(const Record::Source& source);
  void link_states(Record& record);
  Node& make_node(std::string_view name);
  void add(Record& record);
  void remove(const Record& record);
  void touch(const Record& record);
  void touch(std::string_view topic);
  void forget(const std::string& topic);

  const Config& config_;
  Waits& waits_;
  const std::vector<std::string> prefixes_;
  Places places_;
  ByName<StoredState> states_;
  ByName<Node> nodes_;
  ByName<Records> services_;  // by topic
  ByName<ServiceSummary> summary_;
  Records failing_;
  const Records none_{};

  uint64_t revision_ = 0;  // of the change that is being applied
  uint64_t loaded_at_ = 0;
  ByName<uint64_t> topics_;
  // Removed topics share these by hash. A revision that is too high only repeats a reply.
  std::array<uint64_t, 4096> forgotten_{};
};

}  // namespace kvorum::consul::registry
