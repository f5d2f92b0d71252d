#include "identity/takeover.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/feature_level.h"
#include "raft/configuration.h"

namespace kvorum::identity {
namespace {

// Voters 1 to 3 are in the east, replicas 4 to 7 in the west.
Standing standing_of(uint64_t node, uint64_t term, uint64_t index) {
  Standing standing;
  standing.node = raft::NodeId(node);
  standing.cluster = "c";
  standing.last = {raft::Term(term), raft::Index(index)};
  standing.applied = raft::Index(index);
  standing.candidacy = node <= 3 ? Candidacy::kYes : Candidacy::kNo;
  raft::Configuration& configuration = standing.configuration;
  configuration.level = kFeatureLevelFloor;
  for (raft::NodeId id(1); id.value() <= 7; ++id) {
    const bool west = id.value() > 3;
    (west ? configuration.learners : configuration.voters).push_back(id);
    configuration.members.push_back({id, "host:1", "", west ? "west" : "east", west});
  }
  return Standing::decode(standing.encode()).value();
}

std::string refusal_of_takeover(const std::vector<Standing>& standings) {
  const Result<TakeoverPlan> plan = plan_takeover(standings, "west");
  return plan ? "planned" : plan.error().message;
}

TEST(TakeoverPlan, ChoosesTheNewestUsableLogWhereverItIs) {
  std::vector standings{standing_of(4, 1, 90), standing_of(5, 2, 50), standing_of(1, 2, 50)};
  EXPECT_EQ(plan_takeover(standings, "west").value().leader, raft::NodeId(5));
  standings[2] = standing_of(1, 2, 51);
  EXPECT_EQ(plan_takeover(standings, "west").value().leader, raft::NodeId(1));
  standings[2].has_wrong_state = true;
  EXPECT_EQ(plan_takeover(standings, "west").value().leader, raft::NodeId(5));
}

TEST(TakeoverPlan, IsRefusedWhileTheClusterCanGoOn) {
  std::vector standings{standing_of(4, 1, 9), standing_of(1, 1, 9), standing_of(2, 1, 9)};
  EXPECT_THAT(refusal_of_takeover(standings), testing::HasSubstr("majority of the voters"));
  standings.pop_back();
  EXPECT_EQ(refusal_of_takeover(standings), "planned");
  standings[1].cluster = "another";
  EXPECT_THAT(refusal_of_takeover(standings), testing::HasSubstr("(1 in another; 4 in c)"));
  standings[1].hears_leader = true;
  EXPECT_THAT(refusal_of_takeover(standings), testing::HasSubstr("has a leader"));
}

// The same members after the voters have moved to 4, 5 and 6.
Standing moved_standing_of(uint64_t node, uint64_t term, uint64_t index) {
  Standing standing = standing_of(node, term, index);
  std::ranges::swap_ranges(standing.configuration.voters, standing.configuration.learners);
  standing.candidacy = node >= 4 && node <= 6 ? Candidacy::kYes : Candidacy::kNo;
  return standing;
}

TEST(TakeoverPlan, IsMadeIfOnlyAReplicaKnowsTheNewVoters) {
  std::vector standings{moved_standing_of(7, 2, 90), standing_of(5, 1, 9), standing_of(6, 1, 9)};
  ASSERT_EQ(refusal_of_takeover(standings), "planned");
  EXPECT_EQ(plan_takeover(standings, "west").value().leader, raft::NodeId(7));
  standings[1] = moved_standing_of(5, 2, 80);
  EXPECT_THAT(refusal_of_takeover(standings), testing::HasSubstr("majority of the voters"));
}

TEST(TakeoverPlan, IsMadeIfTheNewVotersStillNeedTheLostOnes) {
  std::vector standings{moved_standing_of(7, 1, 10)};
  for (const uint64_t node : {4, 5, 6}) {
    raft::Configuration& joint =
        standings.emplace_back(moved_standing_of(node, 1, 9)).configuration;
    joint.outgoing = standing_of(node, 1, 8).configuration.voters;
    joint.learners = {raft::NodeId(7)};
  }
  EXPECT_EQ(refusal_of_takeover(standings), "planned");

  // A former voter can win if it has the last entry, but does not know that it is committed.
  raft::CoreStatus former;
  former.id = raft::NodeId(1);
  former.last = standings[0].last;
  former.configuration = standings[0].configuration;
  former.eligible = true;
  Facts facts;
  facts.take(former);
  standings.emplace_back(facts.standing).cluster = "c";
  EXPECT_THAT(refusal_of_takeover(standings), testing::HasSubstr("majority of the voters"));
}

TEST(TakeoverPlan, IsRefusedIfAMemberOfTheMajorityMayYetRunForElection) {
  std::vector standings{moved_standing_of(7, 2, 90), standing_of(5, 1, 9), standing_of(6, 1, 9)};
  standings[1].candidacy = Candidacy::kUnknown;
  EXPECT_THAT(refusal_of_takeover(standings), testing::HasSubstr("majority of the voters"));
  standings.pop_back();
  EXPECT_EQ(refusal_of_takeover(standings), "planned");
}

TEST(TakeoverPlan, IsRefusedIfARemovedVoterMayStillTakePartInAnElection) {
  std::vector standings{standing_of(4, 1, 9), standing_of(2, 1, 8)};
  raft::Configuration& newest = standings[0].configuration;
  newest.voters = {raft::NodeId(2)};
  newest.members.erase(newest.members.begin());
  standings[1].configuration.voters = newest.voters;
  standings[1].configuration.outgoing = {raft::NodeId(1), raft::NodeId(2)};
  EXPECT_THAT(refusal_of_takeover(standings), testing::HasSubstr("majority of the voters"));
}

TEST(TakeoverPlan, IsMadeIfTheOnlyCandidateHasTooOldALog) {
  const std::vector standings{moved_standing_of(7, 3, 9), moved_standing_of(5, 1, 8),
                              standing_of(6, 2, 8)};
  EXPECT_EQ(refusal_of_takeover(standings), "planned");
}

TEST(TakeoverPlan, IsMadeIfNoVoterHasTheSnapshotOfAnEarlierTakeover) {
  std::vector standings{standing_of(1, 1, 9), standing_of(2, 1, 9)};
  standings[0].candidacy = Candidacy::kNo;
  EXPECT_THAT(refusal_of_takeover(standings), testing::HasSubstr("majority of the voters"));
  standings[1].candidacy = Candidacy::kNo;
  EXPECT_EQ(refusal_of_takeover(standings), "planned");
}

TEST(TakeoverPlan, KeepsThoseThatAnsweredWithThreeVoters) {
  const std::vector standings{standing_of(1, 1, 8), standing_of(4, 1, 9), standing_of(5, 1, 8),
                              standing_of(6, 1, 8), standing_of(7, 1, 8)};
  const TakeoverPlan plan =
      TakeoverPlan::parse(plan_takeover(standings, "west").value().text()).value();
  const raft::Configuration after = after_takeover(standings[0].configuration, plan);
  EXPECT_TRUE(raft::check_configuration(after).has_value());
  EXPECT_THAT(after.voters,
              testing::ElementsAre(raft::NodeId(4), raft::NodeId(5), raft::NodeId(6)));
  EXPECT_THAT(after.removed, testing::ElementsAre(raft::NodeId(2), raft::NodeId(3)));
  for (const raft::Member& member : after.members) {
    EXPECT_EQ(member.replica, member.id.value() == 1 || member.id.value() == 7)
        << member.id.value();
  }
}

TEST(TakeoverPlan, HasASoleVoterOnlyIfNobodyElseIsLeft) {
  for (const auto& standings : {std::vector{standing_of(1, 1, 9), standing_of(4, 1, 8)},
                                std::vector{standing_of(1, 1, 8), standing_of(4, 1, 9)}}) {
    const TakeoverPlan plan = plan_takeover(standings, "west").value();
    EXPECT_EQ(after_takeover(standings[0].configuration, plan).voters.size(), 2U);
  }
}

TEST(TakeoverPlan, AwaitsStandbyMembersAndNewerLogsOfPreviews) {
  std::vector standings{standing_of(4, 1, 9), standing_of(5, 1, 8)};
  const auto awaited = [&] {
    return fmt::format(
        "{}", fmt::join(awaited_members(standings, plan_takeover(standings, "west").value()), " "));
  };
  EXPECT_EQ(awaited(), "6 7");
  standings[0].configuration.members[5].site = "north";
  standings[0].configuration.members[6].site = "east";
  EXPECT_EQ(awaited(), "6");
  standings[1].previewed = {{raft::NodeId(1), standings[0].last},
                            {raft::NodeId(2), standing_of(2, 1, 10).last}};
  standings[1] = Standing::decode(standings[1].encode()).value();
  EXPECT_EQ(awaited(), "2 6");
}

TEST(TakeoverStanding, IsReadWithoutItsLastFieldsAndWithFurtherOnes) {
  Standing sent = standing_of(4, 1, 8);
  sent.restarts = true;
  const std::string bytes = sent.encode();
  EXPECT_TRUE(Standing::decode(bytes + "more").value().restarts);
  const Standing shorter = Standing::decode(bytes.substr(0, bytes.size() - 3)).value();
  EXPECT_EQ(shorter.cluster, sent.cluster);
  EXPECT_FALSE(shorter.restarts);
  EXPECT_EQ(shorter.candidacy, Candidacy::kUnknown);
}

TEST(TakeoverInvitation, IsReadBackAndNotMistakenForAnotherSentence) {
  const raft::NodeId founder(9);
  for (const bool established : {false, true}) {
    const Invitation sent{std::string(32, 'a'),
                          {raft::Index(77), {5, 2}, 1234, founder, {founder}, {raft::NodeId(3)}},
                          5678,
                          established};
    const Invitation read = Invitation::parse(sent.text()).value();
    EXPECT_EQ(read.cluster, sent.cluster);
    EXPECT_EQ(read.established, established);
    EXPECT_EQ(read.takeover.text(), "77 5-2 1234 9 +9 -3");
    EXPECT_EQ(read.decided_at, 5678U);
    for (size_t size = 0; size < sent.text().rfind(" 9 "); ++size) {
      EXPECT_FALSE(Invitation::parse(sent.text().substr(0, size)).has_value());
    }
  }
}

}  // namespace
}  // namespace kvorum::identity
