// Publisher: keeps the node alive, and makes the cluster's copy of this machine's registrations
// match the agent's. Each heartbeat compares the two, so whatever was lost, removed or overtaken by
// a late write is published again. Used by the agent's loop.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "cli/agent/cluster.h"
#include "cli/agent/output_pacer.h"
#include "cli/agent/registrations.h"
#include "frontend/consul/json.h"

namespace kvorum::cli::agent {

struct NodeSettings {
  bool insists = false;  // on its name
  std::string ports;     // they tell two agents of one machine apart
  std::string address;   // empty: that of its connections
  std::string datacenter;
  std::map<std::string, std::string> meta;
  std::map<std::string, std::string> tagged_addresses;
  AgentFiles::Outputs outputs;
  std::optional<consul::Token> token;  // replaces the agent's login
};

class Publisher {
 public:
  Publisher(net::EventLoop& loop, Cluster& cluster, Registrations& registrations);

  void configure(NodeSettings settings);
  // The node has its final name, and is this agent's.
  bool has_node() const { return has_node_; }
  const std::optional<consul::Token>& token() const { return settings_.token; }
  // Nothing while the cluster is expected to get the record soon. Otherwise the cluster's refusal,
  // or an empty text.
  std::optional<std::string> outcome_of(const std::string& key) const;
  // Removes the node and its instances from the cluster. The registrations stay.
  void leave(std::function<void()> done);

  // Called when has_node() or an outcome may have changed.
  std::function<void()> on_progress = [] {};
  // Gets the other nodes that have this agent's id, when it has got its node.
  std::function<void(std::vector<std::string> names)> on_former_nodes = [](const auto&) {};

 private:
  struct Item {
    std::optional<uint64_t> wanted;  // the fingerprint; nothing if it is to be removed
    bool is_published = false;
    bool withdraws = false;   // its next request removes it, although it is wanted
    bool is_untried = false;  // the cluster has not answered for it since the node was deferred
    uint64_t changed_at = 0;  // in `changes_`
    Monotonic retry_at{0};
    std::string refusal{};
    std::shared_ptr<Cluster::Call> call{};
    // With enable_tag_override, the catalog's tags count until the agent's own have changed.
    std::optional<uint64_t> own_tags{};  // a hash
    bool has_new_tags = false;
    consul::Json catalog_tags = nullptr;
  };

  void note_change(const std::string& key);
  void note_change_of_node(const client::Record* node);
  void note_change_of_all();
  static void note_tags(const client::Record* instance, Item& item);
  std::optional<uint64_t> describe(const std::string& key, const Item& item, consul::Json& body);
  void publish_due();
  bool has_tried_all() const;
  void publish(const std::string& key, Item& item);
  void on_published(const std::string& key, uint64_t changed_at, const Reply& reply);
  void beat();
  std::string heartbeat_body();
  void on_beaten(const Reply& reply);
  void part_from_twin();
  void learn_members(const Reply& reply, const consul::Fields& fields);
  void take_node(const consul::Fields& reply);
  void compare(const consul::Json* instances);
  void report(const std::string& problem);
  void remove_node();

  net::EventLoop& loop_;
  Cluster& cluster_;
  Registrations& registrations_;
  NodeSettings settings_;
  OutputPacer pacer_;
  client::ByName<Item> items_;
  std::set<std::string> unpublished_;
  size_t publishing_ = 0;
  uint64_t changes_ = 0;
  std::optional<uint64_t> node_fingerprint_;
  uint64_t node_changed_at_ = 0;
  uint64_t beat_began_at_ = 0;  // in `changes_`
  uint64_t node_published_at_ = 0;
  bool has_node_ = false;
  // The node had failed, and the cluster leaves it so until the instances are published.
  bool is_deferred_ = false;
  Monotonic deferred_at_{0};
  std::string claimed_address_;  // by this process
  std::optional<Monotonic> twin_since_;
  std::optional<std::string> problem_;  // of the last heartbeat; empty if it has worked
  std::string reported_;
  Monotonic reported_at_{0};
  std::function<void()> on_left_;
  std::shared_ptr<Cluster::Call> node_call_;
  net::Timer beat_timer_;
  net::Timer publish_timer_;
};

}  // namespace kvorum::cli::agent
