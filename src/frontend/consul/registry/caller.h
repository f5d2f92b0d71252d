// Caller: the registry as one client may see it, for the duration of one request. No I/O.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"
#include "frontend/consul/backend.h"
#include "frontend/consul/machine.h"
#include "frontend/consul/registry/model.h"

namespace kvorum::consul::registry {

// Records of different services can have the same id or check id. This puts first the one that is
// meant: that of the node, then one whose id the check is named after, then one that `rights` may
// write, then the one that has had the id longest. Without `rights`, the order must not change with
// the values, so the oldest record comes first.
void sort_by_claim(std::vector<const Record*>& records, std::string_view id, const Rights* rights);

class Caller {
 public:
  // `common_host` is the address of the common node.
  Caller(const client::Registry& all, const Config& options, const Rights& granted, Machine from,
         std::string common_host);

  bool sees_all() const { return sees_all_; }
  bool sees(const Record& record) const { return sees_all_ || rights.may_read(record.key); }
  bool sees(const Node& node) const;
  bool sees_state(const Record& record, std::string_view leaf) const;

  // A node that is named after the host of its callers is also known by its address.
  const Node* node_named(std::string_view name) const;
  // What the routes of the agent work on, in the order of machine.nodes.
  std::vector<const Node*> own_nodes() const;
  // The first of those that has the id, or null.
  const Node* own_node_with(RecordsById Node::*list, std::string_view id) const;
  // The visible records with this id, in the order of sort_by_claim(). `node` may be null.
  std::vector<const Record*> find(const Node* node, RecordsById Node::*list,
                                  std::string_view id) const;

  const client::Registry& registry;
  const Config& config;
  const Rights& rights;
  const Machine machine;  // without nodes, unless the route is one of the agent
  const std::string own_host;
  // Whether a session depends on a check of the record.
  std::function<bool(const Record&)> has_sessions = [](const Record&) { return false; };

 private:
  bool sees_all_ = true;
};

}  // namespace kvorum::consul::registry
