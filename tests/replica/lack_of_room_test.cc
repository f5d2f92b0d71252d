// When the leader lets a member give up its store.
#include "replica/members/lack_of_room.h"

#include <gtest/gtest.h>

namespace kvorum::replica {
namespace {

// Node 1 leads with 100 entries. The others have these, and node 9 is a learner with all.
raft::CoreStatus leader_with_matches(const std::vector<uint64_t>& matches) {
  raft::CoreStatus status;
  status.id = raft::NodeId(1);
  status.persisted = status.hard_state.commit = raft::Index(100);
  status.configuration.voters = {status.id};
  for (const uint64_t match : matches) {
    const raft::NodeId id(status.configuration.voters.size() + 1);
    status.configuration.voters.push_back(id);
    status.progress.push_back({id, raft::Index(match), {}});
  }
  status.progress.push_back({raft::NodeId(9), raft::Index(100), {}});
  return status;
}

uint64_t held_without(const raft::CoreStatus& leader, const std::vector<uint64_t>& left_out) {
  return held_by_majority(
             leader, [&](raft::NodeId id) { return std::ranges::count(left_out, id.value()) == 0; })
      .value();
}

TEST(LackOfRoom, AnEntryThatNeedsTheMemberForItsMajorityIsNotHeld) {
  EXPECT_EQ(held_without(leader_with_matches({100, 40}), {2}), 40U);
  EXPECT_EQ(held_without(leader_with_matches({100, 40}), {3}), 100U);
  EXPECT_EQ(held_without(leader_with_matches({100, 100, 70, 30}), {2}), 70U);
}

TEST(LackOfRoom, NothingIsHeldWithoutAMajorityOfOtherIntactVoters) {
  EXPECT_EQ(held_without(leader_with_matches({100}), {2}), 0U);
  EXPECT_EQ(held_without(leader_with_matches({100, 100}), {2, 3}), 0U);
  EXPECT_EQ(held_without(leader_with_matches({100, 100, 100, 100}), {2, 3}), 100U);
}

TEST(LackOfRoom, NothingIsHeldWhileTheVotersChange) {
  raft::CoreStatus leader = leader_with_matches({100, 100});
  leader.configuration_index = raft::Index(101);
  EXPECT_EQ(held_without(leader, {2}), 0U);
}

}  // namespace
}  // namespace kvorum::replica
