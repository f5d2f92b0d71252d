// Caller: the index as one client may see it, for the duration of one request. No I/O.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "frontend/consul/backend.h"
#include "frontend/consul/registry/index.h"

namespace kvorum::consul::registry {

class Caller {
 public:
  Caller(const Index& all, const Rights& granted, const net::Endpoints& endpoints);

  bool sees_all() const { return sees_all_; }
  bool sees(const Record& record) const { return sees_all_ || rights.may_read(record.key); }
  bool sees(const Node& node) const;
  bool sees_state(const Record& record, std::string_view leaf) const;

  // With Consul, a program on another machine would have an agent and a node of its own.
  std::string_view own_node() const;
  // The nodes that the routes of the agent show: the caller's own, then the common one.
  std::vector<const Node*> agent_nodes() const;
  // The visible records with this id, from the first of the nodes that has any.
  std::vector<const Record*> find(const std::vector<const Node*>& nodes, RecordsById Node::*list,
                                  std::string_view id) const;

  const Index& index;
  const Rights& rights;
  const std::string host;
  const bool is_remote;

 private:
  bool sees_all_ = true;
};

}  // namespace kvorum::consul::registry
