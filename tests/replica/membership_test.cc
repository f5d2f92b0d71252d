// Which learners become voters, and what is reported about members.
#include "replica/members/membership.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

namespace kvorum::replica {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Pair;

constexpr raft::Index kLast{5000};

// Node 1 leads. The voters are 1 to `voters`. The learners follow, one for each lag.
raft::CoreStatus leader_of(uint64_t voters, const std::vector<uint64_t>& lags) {
  raft::CoreStatus status;
  status.id = status.leader = raft::NodeId(1);
  status.last.index = status.persisted = status.first = kLast;
  auto add = [&status](std::vector<raft::NodeId>& kind, uint64_t lag) {
    const raft::NodeId id(status.configuration.members.size() + 1);
    kind.push_back(id);
    status.configuration.members.push_back({id, "", ""});
    if (id == status.id) return;
    raft::PeerStatus progress;
    progress.id = id;
    progress.match = raft::Index(kLast.value() - lag);
    progress.recently_active = progress.answers_in_time = true;
    status.progress.push_back(progress);
  };
  for (uint64_t i = 0; i < voters; ++i) add(status.configuration.voters, 0);
  for (uint64_t lag : lags) add(status.configuration.learners, lag);
  return status;
}

std::string report(const raft::CoreStatus& status) {
  raft::CoreOptions options;
  options.id = status.id;
  raft::Core core(options, {});
  return report_on_members(status, FeatureLevels(status.id, {}), StateCheck(core, {}));
}

std::string why_learner(const raft::CoreStatus& status, uint64_t id) {
  for (const auto& [name, value] : facts_about(raft::NodeId(id), report(status))) {
    if (name == "why_learner") return value;
  }
  return "not told";
}

TEST(Membership, ASecondMemberWaitsForAThirdAndThenBothVote) {
  EXPECT_THAT(due_for_promotion(leader_of(1, {0})), IsEmpty());
  EXPECT_THAT(due_for_promotion(leader_of(1, {0, 0})),
              ElementsAre(raft::NodeId(2), raft::NodeId(3)));
  EXPECT_THAT(due_for_promotion(leader_of(3, {0})), IsEmpty());
  EXPECT_THAT(due_for_promotion(leader_of(3, {0, 0, 0})),
              ElementsAre(raft::NodeId(4), raft::NodeId(5)));
}

TEST(Membership, AnEvenNumberOfVotersIsMadeOdd) {
  EXPECT_THAT(due_for_promotion(leader_of(2, {0, 0})), ElementsAre(raft::NodeId(3)));
}

TEST(Membership, OnlyLearnersThatKeepUpArePromoted) {
  EXPECT_THAT(due_for_promotion(leader_of(1, {0, 2000})), IsEmpty());
  EXPECT_THAT(due_for_promotion(leader_of(1, {2000, 0, 1000})),
              ElementsAre(raft::NodeId(3), raft::NodeId(4)));
  raft::CoreStatus silent = leader_of(2, {0});
  silent.progress.back().recently_active = false;
  EXPECT_THAT(due_for_promotion(silent), IsEmpty());
}

TEST(Membership, ALearnerWithoutAnyEntryIsNotPromotedThoughTheLogIsShort) {
  raft::CoreStatus status = leader_of(1, {0, 0});
  status.last.index = status.first = status.progress.front().match = raft::Index(10);
  status.progress.back().match = raft::Index();
  EXPECT_THAT(due_for_promotion(status), IsEmpty());
  EXPECT_THAT(why_learner(status, 3), HasSubstr("10 entries behind"));
  status.progress.back().match = raft::Index(9);
  EXPECT_THAT(due_for_promotion(status), ElementsAre(raft::NodeId(2), raft::NodeId(3)));
}

TEST(Membership, ALearnerIsToldWhyItIsOne) {
  const raft::CoreStatus status = leader_of(1, {0, 2000});
  EXPECT_EQ(why_learner(status, 1), "");
  EXPECT_THAT(why_learner(status, 2), HasSubstr("RAFT PROMOTE 2"));
  EXPECT_THAT(why_learner(status, 3), HasSubstr("2000 entries behind"));
}

TEST(Membership, TheReportOfALeaderIsReadBackAndItsAbsenceIsAdmitted) {
  const raft::CoreStatus status = leader_of(3, {7});
  EXPECT_THAT(
      facts_about(raft::NodeId(4), report(status)),
      ElementsAre(Pair("match_index", "4993"), Pair("lag", "7"), Pair("last_contact_ticks", "0"),
                  Pair("supports_level", "0"), Pair("equal_at_index", "0"),
                  Pair("why_learner", HasSubstr("4")), Pair("disk_used_bytes", "unknown"),
                  Pair("disk_free_bytes", "unknown"), Pair("lag_ms", "0"), Pair("symptoms", "")));
  for (const auto& [name, value] : facts_about(raft::NodeId(4), "")) EXPECT_EQ(value, "unknown");
}

}  // namespace
}  // namespace kvorum::replica
