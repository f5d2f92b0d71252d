#include "replica/members/readiness.h"

#include <algorithm>

#include "raft/configuration.h"

namespace kvorum::replica {

namespace {

// Whether `id` is a member, and has no predecessor left (see after_succession). A learner at the
// address of a voter is the successor of the two.
bool owns_its_address(const raft::Configuration& configuration, raft::NodeId id) {
  const raft::Member* member = raft::find_member(configuration.members, id);
  if (member == nullptr) return false;
  if (member->peer_address.empty()) return true;
  return std::ranges::none_of(configuration.members, [&](const raft::Member& other) {
    return other.id != id && other.peer_address == member->peer_address &&
           (raft::is_voter(configuration, other.id) || !raft::is_voter(configuration, id));
  });
}

// What due_for_promotion will decide once the learners have caught up.
bool is_owed_a_vote(const raft::Configuration& configuration, raft::NodeId learner,
                    std::span<const raft::NodeId> absent) {
  if (raft::is_replica(configuration, learner)) return false;
  if (configuration.voters.size() % 2 == 0) return true;
  return std::ranges::any_of(configuration.learners, [&](raft::NodeId partner) {
    return partner != learner && !raft::is_replica(configuration, partner) &&
           owns_its_address(configuration, partner) && std::ranges::count(absent, partner) == 0;
  });
}

}  // namespace

bool has_taken_its_place(raft::NodeId self, const raft::Configuration& newest,
                         const raft::Configuration& committed,
                         std::span<const raft::NodeId> absent) {
  if (!owns_its_address(committed, self) || !owns_its_address(newest, self)) return false;
  const auto& established = raft::is_joint(committed) ? committed.outgoing : committed.voters;
  if (raft::contains(established, self)) return true;
  if (raft::is_voter(newest, self)) return false;
  return !is_owed_a_vote(newest, self, absent);
}

}  // namespace kvorum::replica
