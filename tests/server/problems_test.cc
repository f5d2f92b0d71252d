#include "server/health/problems.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "replica/members/symptoms.h"

namespace kvorum::server {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

Findings healthy_voters(uint64_t count) {
  Findings findings;
  for (uint64_t id = 1; id <= count; ++id) {
    findings.members.push_back(
        {raft::NodeId(id), "node" + std::to_string(id), true, false, MemberState::kUpToDate});
  }
  return findings;
}

std::vector<std::string_view> problem_names(const Findings& findings) {
  std::vector<std::string_view> names;
  for (const Problem& problem : problems_in(findings)) names.push_back(problem.name);
  return names;
}

TEST(Problems, AreAbsentFromAHealthyCluster) {
  EXPECT_THAT(problem_names(healthy_voters(3)), IsEmpty());
  EXPECT_EQ(health_with({}), "ok");
}

TEST(Problems, OfASingleNodeAreOnlyANotice) {
  EXPECT_THAT(problem_names(healthy_voters(1)), ElementsAre("too_few_voters"));
  EXPECT_EQ(health_with(problems_in(healthy_voters(1))), "ok");
  EXPECT_EQ(health_with(problems_in(healthy_voters(2))), "warning");
}

TEST(Problems, OfAClusterThatStillFormsAreWarnings) {
  EXPECT_THAT(problem_names({.is_listed = false}), ElementsAre("not_ready"));
  Findings founder = healthy_voters(1);
  founder.expects_others = true;
  EXPECT_EQ(health_with(problems_in(founder)), "warning");
}

TEST(Problems, SayHowManyMoreVotersMayFail) {
  Findings findings = healthy_voters(5);
  const auto lose = [&findings](size_t index) {
    findings.members[index].state = MemberState::kNotAnswering;
    return problems_in(findings).front();
  };
  EXPECT_EQ(lose(4).consequence, "Writes work, but 2 more failures of voters stop them.");
  EXPECT_EQ(lose(3).consequence, "Writes work, but one more failure of a voter stops them.");
  const Problem third = lose(2);
  EXPECT_EQ(third.consequence, "Writes need 3 of the 5 voters.");
  EXPECT_EQ(third.severity, Severity::kCritical);
}

TEST(Problems, NeverSayThatWritesWorkWhileTheyFail) {
  for (const bool votes : {false, true}) {
    for (const bool is_full : {false, true}) {
      Findings findings = healthy_voters(5);
      findings.members[4].votes = votes;
      findings.members[4].state = MemberState::kNotAnswering;
      findings.is_budget_used_up = is_full;
      if (!is_full) findings.leader = Findings::Leader::kNone;
      for (const Problem& problem : problems_in(findings)) {
        EXPECT_FALSE(problem.consequence.starts_with("Writes work")) << problem.summary;
      }
    }
  }
}

TEST(Problems, BeginWithTheWorstAndNameWhatConcernsAllOnce) {
  Findings findings = healthy_voters(3);
  findings.members[0].symptoms = "disk_low,rival_clusters";
  findings.members[1].symptoms = "rival_clusters,of_a_later_version";
  findings.members[2].state = MemberState::kNotAnswering;
  findings.members[2].symptoms = "not_ready";
  EXPECT_THAT(problem_names(findings), ElementsAre("rival_clusters", "disk_low", "member_down"));
}

TEST(Problems, ExplainEverySymptom) {
  for (const std::string_view name : replica::kSymptomNames) {
    Findings findings = healthy_voters(3);
    findings.members[1].symptoms = name;
    EXPECT_THAT(problem_names(findings), ElementsAre(name));
  }
}

}  // namespace
}  // namespace kvorum::server
