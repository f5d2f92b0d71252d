// FormerNodes: removes the nodes that this agent had before it was renamed. Its folder may be a
// copy, so it spares a node that is alive at another address. Used by the agent's loop.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cli/agent/publisher.h"

namespace kvorum::cli::agent {

class FormerNodes {
 public:
  FormerNodes(net::EventLoop& loop, Cluster& cluster, Registrations& registrations,
              const Publisher& publisher);

  void remove_all(std::vector<std::string> names);

 private:
  void look();
  void look_at_health(const std::string& name);
  void remove(const std::string& name);
  void forget(const std::string& name);
  // After a refusal, the name is forgotten. After a failure, look() comes again.
  void call(const std::string& name, CallOptions options,
            std::function<void(const consul::Json&)> then);

  net::EventLoop& loop_;
  Cluster& cluster_;
  Registrations& registrations_;
  const Publisher& publisher_;
  std::vector<std::string> names_;
  Monotonic told_at_{0};
  std::shared_ptr<Cluster::Call> call_;
  net::Timer timer_;
};

}  // namespace kvorum::cli::agent
