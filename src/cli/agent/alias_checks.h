// AliasChecks: gives each alias check the status of the instance or node that it names. For another
// machine's node, it follows the catalog with a blocking query. While the cluster cannot answer,
// such a check keeps its status. Used by the agent's loop.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/agent/cluster.h"
#include "cli/agent/registrations.h"

namespace kvorum::cli::agent {

class AliasChecks {
 public:
  AliasChecks(net::EventLoop& loop, Cluster& cluster, Registrations& registrations);
  ~AliasChecks();

 private:
  class RemoteNode;

  struct Alias {
    std::string state_key;
    std::string node;     // empty: this machine's
    std::string service;  // empty: only the node
  };
  // A node, and the token with which it is read. Nothing: the agent's login.
  using Source = std::pair<std::string, std::optional<consul::Token>>;

  void note_changes(const std::set<std::string>& keys);
  void read_aliases(const std::string& key);
  void forget_unused_tokens(const std::string& key);
  void derive_states();

  net::EventLoop& loop_;
  Cluster& cluster_;
  Registrations& registrations_;
  client::ByName<std::vector<Alias>> aliases_;  // by the key of their record
  std::map<Source, std::unique_ptr<RemoteNode>> remote_;
  net::Timer timer_;
};

}  // namespace kvorum::cli::agent
