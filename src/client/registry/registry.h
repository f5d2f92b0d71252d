// Registry: the model of the service registry. It turns the changes of keys into instances and
// nodes, and decides what is healthy. No I/O; one thread.
// A pointer to a record is valid until Observer::removed() has returned for it.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/function_ref.h"
#include "client/change.h"
#include "client/registry/record.h"

namespace kvorum::client {

template <class T>
using ByName = std::map<std::string, T, std::less<>>;

struct ByNodeAndId {
  bool operator()(const Record* a, const Record* b) const;
};
using Records = std::set<const Record*, ByNodeAndId>;
// Keys of different services can claim the same id.
using RecordsById = std::multimap<std::string_view, const Record*>;

// A machine on which instances run.
struct RegistryNode {
  // It was registered in the catalog, and so has no agent and no kAgentCheck unless it is told.
  bool is_of_catalog() const { return !is_common && record != nullptr && record->is_of_catalog; }
  bool has_agent() const { return !is_common && record != nullptr && record->is_of_agent; }
  std::string_view caller_name() const { return record != nullptr ? record->caller_name : ""; }
  // Empty for the common node, which has the address of the member that is asked.
  std::string_view address() const;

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

class Registry {
 public:
  // Is not told of clear(), and must not change the registry.
  class Observer {
   public:
    virtual ~Observer() = default;
    // A new value is added before the old one is removed.
    virtual void added(const Record& /*record*/) {}
    virtual void removed(const Record& /*record*/) {}
    // The state of a check, or the maintenance. `is_only_output`: the check's health has stayed.
    virtual void state_changed(const Record& /*record*/, Health /*own_health_before*/,
                               bool /*is_only_output*/) {}
  };

  explicit Registry(RegistryLayout layout);
  Registry(const Registry&) = delete;
  Registry& operator=(const Registry&) = delete;

  void observe(Observer& observer) { observers_.push_back(&observer); }
  void end_observing(Observer& observer) { std::erase(observers_, &observer); }
  void clear();
  // Takes kSet and kRemove, in any order of keys. Passes over keys outside the registry.
  void apply(const Change& change);

  const RegistryLayout& layout() const { return layout_; }
  const std::vector<std::string>& prefixes() const { return prefixes_; }
  // Of the change that is being applied, or was applied last.
  uint64_t revision() const { return revision_; }
  // An instance that came through Consul's API is no healthier than its node.
  Health health_of(const Record& record) const;
  // Sets the states and the own health of a record, which need not be in the registry. They are
  // valid until the next change.
  void find_states(Record& record) const;

  const ByName<RegistryNode>& nodes() const { return nodes_; }
  const RegistryNode* node(std::string_view name) const;
  // `name` is in lower case. Of several such nodes, the one whose name comes first.
  const RegistryNode* node_in_any_case(std::string_view name) const;
  // The instances with this address, until `visit` returns false.
  void visit_at_address(std::string_view address, FunctionRef<bool(const Record&)> visit) const;
  // The records of the nodes with this address.
  std::vector<const Record*> nodes_at(std::string_view address) const;
  // The name matches in any letter case.
  const Records& instances_of(std::string_view service) const;
  const ByName<ServiceSummary>& summary() const { return summary_; }
  // The instances and nodes that are not passing by themselves.
  const Records& failing() const { return failing_; }
  // The instances of kServerService, by node. They have no keys of their own, and are in no other
  // list. The common node has one as long as no other node has.
  const ByName<std::unique_ptr<Record>>& servers() const { return servers_; }

  // These see records of all kinds.
  const Record* string_at(std::string_view key) const;
  std::vector<const Record*> at(std::string_view place) const;
  bool has_under(std::string_view prefix) const;
  std::vector<const Record*> under(std::string_view prefix) const;
  // In the order of their places, from `first` on, until `visit` returns false.
  void visit_from(std::string_view first, FunctionRef<bool(const Record&)> visit) const;

  // All strings in kHealthFolder, by their keys.
  const ByName<StoredState>& states() const { return states_; }
  const StoredState* state_at(std::string_view key) const;
  // The leaves that exist for a subject, whose state_key() with an empty leaf is `folder`.
  std::vector<std::string_view> leaves_in(std::string_view folder) const;

 private:
  struct ByPlace {
    using is_transparent = void;
    static std::string_view place_of(std::string_view place) { return place; }
    static std::string_view place_of(const std::unique_ptr<Record>& one) { return one->place; }
    bool operator()(const auto& a, const auto& b) const { return place_of(a) < place_of(b); }
  };
  struct ByAddress {
    using is_transparent = void;
    bool operator()(const Record* a, std::string_view b) const { return a->address < b; }
    bool operator()(const Record* a, const Record* b) const;
  };
  using Places = std::multiset<std::unique_ptr<Record>, ByPlace>;

  void apply_state(const Change& change, size_t prefix_bytes);
  void apply_value(const Change& change, size_t prefix_bytes);
  std::vector<Places::iterator> replaced_by(const Record::Source& source);
  void link_states(Record& record);
  RegistryNode& make_node(std::string_view name);
  void list(const Record& record);
  void unlist(const Record& record);
  void update_server(const RegistryNode& node);

  const RegistryLayout layout_;
  const std::vector<std::string> prefixes_;
  std::vector<Observer*> observers_;
  Places places_;
  ByName<StoredState> states_;
  ByName<RegistryNode> nodes_;
  RecordsById nodes_by_address_;
  // The names with capitals, after their forms in lower case.
  std::set<std::pair<std::string, std::string_view>> capitalized_nodes_;
  std::set<const Record*, ByAddress> instances_by_address_;
  ByName<Records> services_;  // in lower case
  ByName<ServiceSummary> summary_;
  ByName<std::unique_ptr<Record>> servers_;
  Records failing_;
  const Records none_{};
  uint64_t revision_ = 0;
};

}  // namespace kvorum::client
