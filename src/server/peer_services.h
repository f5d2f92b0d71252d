// PeerServices: what commands need from the links to the other members. The node implements it.
// Any thread may call it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "identity/lineage.h"
#include "identity/takeover_request.h"
#include "peer/messages.h"
#include "raft/types.h"
#include "replica/members/administration.h"

namespace kvorum::server {

using TakeoverDone = std::function<void(Result<identity::TakeoverReport>)>;

enum class Audience : uint8_t {
  kAll,
  // Without replicas, which may be slow or far away. A replica includes those at its own site.
  kNear,
};

class PeerServices {
 public:
  virtual ~PeerServices() = default;

  virtual std::shared_ptr<const std::vector<raft::Member>> members() const = 0;
  // Whether the link from this node to a member is up.
  virtual bool reaches(raft::NodeId member) const = 0;
  // The other members to which it is.
  virtual std::vector<raft::NodeId> reached_members(Audience audience) const = 0;
  // Whether clients without a password may not do everything.
  virtual void set_users_required(bool required) = 0;
  // Called after that, once the users are those of the cluster.
  virtual void note_users_known() = 0;
  virtual void send(raft::NodeId to, peer::Message message) = 0;
  // In the same order, but always on the network's thread.
  virtual void send_later(raft::NodeId to, peer::Message message) = 0;
  // RAFT ADD: asks the node at this peer address for its identity, then has it added as a learner.
  virtual void post_add(std::string address, replica::AdminDone done) = 0;
  virtual void post_takeover(identity::TakeoverRequest request, TakeoverDone done) = 0;
  virtual identity::Lineage lineage() const = 0;
  // The ids of the clusters that serve the same data until an operator decides.
  virtual std::vector<std::string> rivals() const = 0;
  // The peer secret that the cluster has generated, or an error reply.
  virtual Result<std::string> generated_secret() const { return fail("ERR there is no peer port"); }
  // Whether the peer port admits nobody, because clients need a password and there is no secret.
  virtual bool is_closed() const { return false; }
};

}  // namespace kvorum::server
