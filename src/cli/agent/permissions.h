// Permissions: what the cluster has said about the callers' tokens, for the routes that the agent
// serves by itself. While the cluster is out of reach, older answers still count.
// Used by the agent's loop.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "cli/agent/cluster.h"
#include "cli/agent/registrations.h"

namespace kvorum::cli::agent {

class Permissions {
 public:
  Permissions(net::EventLoop& loop, Cluster& cluster, Registrations& registrations)
      : loop_(loop), cluster_(cluster), registrations_(registrations) {}

  // Asks about some of the local keys that have no fresh answer for a request from `began`. Null if
  // all have one. `done` learns whether the cluster has answered.
  std::shared_ptr<Cluster::Call> ask(const consul::Token& token, const std::set<std::string>& keys,
                                     Monotonic began, std::function<void(bool)> done);
  // The body of a reply with status 403, if the cluster has refused the token itself.
  std::optional<std::string> refusal_of(const consul::Token& token) const;
  // The bits of frontend/consul/agents/protocol.h, as the cluster has said them.
  std::optional<unsigned> known_rights_to(const consul::Token& token, std::string_view key) const;
  // Nothing if only the cluster could tell.
  std::optional<unsigned> rights_to(const consul::Token& token, std::string_view key) const;

 private:
  struct Answer {
    unsigned rights = 0;
    Monotonic at{0};
  };
  struct Known {
    client::ByName<Answer> paths;
    std::optional<std::string> refusal;
    Monotonic at{0};
  };

  void take(const consul::Token& token, const std::vector<std::string>& paths, const Reply& reply);
  void forget_oldest(Known& current);

  net::EventLoop& loop_;
  Cluster& cluster_;
  Registrations& registrations_;
  std::map<consul::Token, Known> known_;
};

}  // namespace kvorum::cli::agent
