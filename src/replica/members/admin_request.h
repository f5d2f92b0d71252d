// AdminRequest: a change of the cluster, or a question about it, whose requester waits for the
// result. It is only encoded as text between nodes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/feature_level.h"
#include "raft/types.h"

namespace kvorum::replica {

// Adds a learner, or changes a member's addresses. Only a new member gets its site and kind here.
struct AddMember {
  raft::Member member;
  std::optional<FeatureLevel>
      supported_level;  // its feature level; absent in versions without levels
};
// Changes a member's addresses.
struct MoveMember {
  raft::Member member;
};
struct PromoteMember {
  raft::NodeId node;
};
// Makes a member a replica.
struct DemoteMember {
  raft::NodeId node;
};
struct NameSite {
  raft::NodeId node;
  std::string site;
};
// Sets raft::Configuration::lineage, unless there is one.
struct NameLineage {
  std::string lineage;
};
// Commits that the cluster stops for a rival, unless it has accepted a write (first_write.h).
struct YieldCluster {
  std::string winner;
};
// Gives all votes to members at this site.
struct MoveVoters {
  std::string site;
};
struct RemoveMember {
  raft::NodeId node;
};
struct TransferLeadership {
  raft::NodeId to;  // kNoNode: the voter with the longest log
};
// Asks whether all members hold the same state.
struct CompareStates {};
// Asks what the leader knows about the members: see membership.h.
struct DescribeMembers {};
// Changes nothing. A client sends it before a request that takes another way to the leader.
struct CheckUsersVersion {};
// A request from a newer version.
struct UnknownRequest {};

using AdminRequest =
    std::variant<AddMember, MoveMember, PromoteMember, DemoteMember, NameSite, NameLineage,
                 YieldCluster, MoveVoters, RemoveMember, TransferLeadership, CompareStates,
                 DescribeMembers, CheckUsersVersion, UnknownRequest>;

// Addresses appear in lists that are separated by blanks and line ends, so they can't contain any.
bool is_address(std::string_view text);

//   words = "add" <id> <peer address> <client address> [<supported level> [<site> <kind>]]
//         | "move" <id> <peer address> <client address>
//         | "promote" <id> | "remove" <id> | "transfer" <id, or 0>
//         | "demote" <id> | "site" <id> <site> | "move-voters" <site>
//         | "lineage" <lineage> | "yield" <cluster> | "check" | "members" | "nothing"
//   kind  = "replica" | "learner"
using AdminWords = std::vector<std::string>;
AdminWords encode(const AdminRequest& request);
AdminRequest decode_admin_request(const AdminWords& words);

// Since feature level 11, a client's request begins with "users" <version>: the users version
// (command/acl/user_versions.h) under which its node has checked it.
AdminWords with_users_version(AdminWords words, std::optional<uint64_t> version);
std::optional<uint64_t> take_users_version(AdminWords& words);

}  // namespace kvorum::replica
