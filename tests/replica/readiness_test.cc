#include "replica/members/readiness.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "raft/configuration.h"

namespace kvorum::replica {
namespace {

class Readiness : public ::testing::Test {
 protected:
  // One letter for each of the nodes 1, 2, ...: voter, learner, replica, or '-' for no member.
  // Node 4 has the peer address of node `predecessor_`.
  raft::Configuration members(std::string_view kinds) const {
    raft::Configuration result;
    for (uint64_t id = 1; id <= kinds.size(); ++id) {
      const char kind = kinds[id - 1];
      if (kind == '-') continue;
      (kind == 'v' ? result.voters : result.learners).emplace_back(id);
      const std::string address = std::to_string(id == 4 ? predecessor_ : id) + ":1";
      result.members.push_back({raft::NodeId(id), address, "", "", kind == 'r'});
    }
    result.level = kSites;
    return result;
  }

  // The ids of the nodes that are ready.
  std::string ready(const raft::Configuration& newest, const raft::Configuration& committed) const {
    std::string ids;
    for (uint64_t id = 1; id <= 9; ++id) {
      if (has_taken_its_place(raft::NodeId(id), newest, committed, absent_)) {
        ids += std::to_string(id);
      }
    }
    return ids;
  }
  std::string ready(std::string_view kinds) const { return ready(members(kinds), members(kinds)); }

  // At each step of a joint change, until its end is committed.
  void expect_during(std::string_view from, std::string_view to, std::string_view ids) const {
    const raft::Configuration joint = raft::first_step(members(from), members(to)).value();
    ASSERT_TRUE(raft::is_joint(joint));
    EXPECT_EQ(ready(joint, members(from)), ids);
    EXPECT_EQ(ready(joint, joint), ids);
    EXPECT_EQ(ready(members(to), joint), ids);
  }

  uint64_t predecessor_ = 4;
  std::vector<raft::NodeId> absent_;
};

TEST_F(Readiness, NeedsACommittedMembership) {
  EXPECT_EQ(ready(""), "");
  EXPECT_EQ(ready(members("vr"), members("v")), "1");
  EXPECT_EQ(ready(members("v"), members("vr")), "1");
}

TEST_F(Readiness, ReplicasAndLearnersWithoutAPartnerAreReady) {
  EXPECT_EQ(ready("vl"), "12");
  EXPECT_EQ(ready("vvvl"), "1234");
  EXPECT_EQ(ready("vlrr"), "1234");
  EXPECT_EQ(ready("vvr"), "123");
}

TEST_F(Readiness, LearnersWaitForTheVotesThatAreDue) {
  EXPECT_EQ(ready("vll"), "1");
  EXPECT_EQ(ready("vvl"), "12");
  EXPECT_EQ(ready(members("vvv"), members("vvl")), "12");
  expect_during("vlll", "vvvl", "14");
}

TEST_F(Readiness, ALearnerDoesNotWaitForAnAbsentPartner) {
  absent_ = {raft::NodeId(2)};
  EXPECT_EQ(ready("vll"), "13");
}

TEST_F(Readiness, ASuccessorWaitsUntilItsPredecessorIsGone) {
  predecessor_ = 3;
  EXPECT_EQ(ready("vvvl"), "123");
  EXPECT_EQ(ready("vvvr"), "123");
  EXPECT_EQ(ready("vvvv"), "12");
  EXPECT_EQ(ready("vrrl"), "12");
  expect_during("vvvl", "vv-v", "12");
  EXPECT_EQ(ready("vv-v"), "124");
}

TEST_F(Readiness, ASuccessorIsNoPartner) {
  predecessor_ = 3;
  EXPECT_EQ(ready("vvvll"), "1235");
}

TEST_F(Readiness, TheOldSiteStaysReadyDuringAMove) {
  expect_during("vvvrrr", "rrrvvv", "123");
  EXPECT_EQ(ready("rrrvvv"), "123456");
}

TEST_F(Readiness, MembersWithoutAnAddressDoNotShareOne) {
  raft::Configuration swapping = members("vvv");
  for (raft::Member& member : swapping.members) member.peer_address.clear();
  EXPECT_EQ(ready(swapping, swapping), "123");
}

}  // namespace
}  // namespace kvorum::replica
