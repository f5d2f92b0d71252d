// OwnNode: this member as the agent of its machine. It claims a node, and renews it.
// Used by the registry's thread.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "frontend/consul/agents/claims.h"
#include "frontend/consul/part.h"
#include "net/timer.h"

namespace kvorum::consul::agents {

class OwnNode {
 public:
  using Done = std::function<void(const client::Expected<void>&)>;

  explicit OwnNode(Context& context);

  // Otherwise its callers on loopback use the common node.
  bool applies() const;
  // The name that it has, or will claim next. Empty if all names are taken.
  std::string name() const;
  // Empty unless the registry says that the node is this member's.
  std::string claimed_name() const;
  bool is_alive() const;
  // Sends a heartbeat now. After a conflict, `done` gets no error, and the node is still missing.
  void claim(Done done);

 private:
  bool is_wanted() const;
  Claim wanted() const;
  const client::RegistryNode* own_node() const;
  void beat();
  void on_beaten(const client::Expected<bool>& outcome);

  Context& context_;
  const std::string host_name_ = machine_host_name();
  std::string last_name_;  // for which the last heartbeat was sent
  bool is_beating_ = false;
  bool is_denied_ = false;  // services.user may not write the node
  Monotonic silent_until_{0};
  std::vector<Done> waiting_;
  net::Timer timer_;
};

// The id of a member's node.
std::string node_id_of(const Member& member);

}  // namespace kvorum::consul::agents
