// Topology: one node's view of the leader and the members' client addresses. Sentinel, CLUSTER,
// ROLE, HELLO and INFO all describe this value. Immutable once it is published.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "net/address.h"
#include "raft/types.h"

namespace kvorum::server {

struct Topology {
  struct Member {
    raft::NodeId id;
    std::string name;  // see member_name()
    net::Address client;
    uint64_t offset = 0;  // the last log index that it is known to have
    uint64_t silent_ms = 0;
    bool voter = false;
    bool distant = false;  // a read replica at another site: clients are not sent there
    bool nearby = false;   // at the site of this node
    bool down = false;
  };

  bool leads() const { return leader == self; }
  // Null if there is no such member.
  const Member* find(raft::NodeId id) const;
  const Member* master() const { return find(leader); }
  std::vector<const Member*> replicas() const;
  std::vector<const Member*> live_replicas() const;

  raft::NodeId self;
  raft::NodeId leader;  // kNoNode if there is none, or if this node does not hear from it
  uint64_t term = 0;
  size_t quorum = 1;
  std::vector<Member> members;  // only those with a TCP address for clients
};

inline constexpr std::string_view kNoMaster = "CLUSTERDOWN there is no leader, try again";

// The 40 hexadecimal digits by which clients know a member. They survive restarts.
std::string member_name(std::string_view cluster, raft::NodeId id);

}  // namespace kvorum::server
