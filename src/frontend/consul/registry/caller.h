// Caller: the registry as one client may see it, for the duration of one request. No I/O.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/config.h"
#include "frontend/consul/backend.h"
#include "frontend/consul/registry/model.h"

namespace kvorum::consul::registry {

class Caller {
 public:
  Caller(const client::Registry& all, const Config& options, const Rights& granted,
         const net::Endpoints& endpoints);

  bool sees_all() const { return sees_all_; }
  bool sees(const Record& record) const { return sees_all_ || rights.may_read(record.key); }
  bool sees(const Node& node) const;
  bool sees_state(const Record& record, std::string_view leaf) const;

  // What the routes of the agent work on. Null until something is registered there.
  const Node* agent_node() const { return registry.node(agent_name); }
  // The visible records with this id. `node` may be null.
  std::vector<const Record*> find(const Node* node, RecordsById Node::*list,
                                  std::string_view id) const;

  const client::Registry& registry;
  const Config& config;
  const Rights& rights;
  const std::string host;
  const std::string agent_name;
  const bool is_remote;

 private:
  bool sees_all_ = true;
};

}  // namespace kvorum::consul::registry
