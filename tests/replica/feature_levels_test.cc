// Which feature level members support, and the consequences.
#include "replica/members/feature_levels.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

#include "base/feature_level.h"

namespace kvorum::replica {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr raft::NodeId kThisNode{1};
constexpr raft::NodeId kOther{2};

struct FeatureLevelsTest : testing::Test {
  FeatureLevelsTest() {
    configuration.voters = {kThisNode, kOther};
    configuration.members = {{kThisNode, "", ""}, {kOther, "", ""}};
  }
  // Asks the other member, and returns the number of the question.
  std::string ask() {
    notes.clear();
    levels.ask(configuration);
    return notes.empty() ? "" : notes.back().second[1];
  }

  raft::Configuration configuration;
  std::vector<std::pair<raft::NodeId, Note>> notes;
  FeatureLevels levels{
      kThisNode, [this](raft::NodeId to, Note note) { notes.emplace_back(to, std::move(note)); }};
  const std::string all = fmt::to_string(kFeatureLevelMax);
};

TEST_F(FeatureLevelsTest, AMemberThatSaysNothingSupportsNothing) {
  ask();
  EXPECT_EQ(levels.target(configuration), FeatureLevel(0));
  EXPECT_EQ(levels.held_back_by(configuration), kOther);
}

TEST_F(FeatureLevelsTest, IsTheLeastOfWhatMembersSay) {
  levels.hear(kOther, {"level", ask(), all}, configuration);
  EXPECT_EQ(levels.target(configuration), kFeatureLevelMax);
  EXPECT_EQ(levels.held_back_by(configuration), raft::kNoNode);
  EXPECT_EQ(ask(), "");
}

TEST_F(FeatureLevelsTest, AMajorityIsEnoughForTheFloorAndForNoMore) {
  const raft::NodeId dead(3);
  configuration.voters.push_back(dead);
  configuration.members.insert(configuration.members.begin(), {dead, "", ""});
  levels.hear(kOther, {"level", ask(), "10"}, configuration);
  EXPECT_EQ(levels.target(configuration), FeatureLevel(0));
  levels.hear(kOther, {"level", ask(), all}, configuration);
  EXPECT_EQ(levels.target(configuration), kFeatureLevelFloor);
}

TEST_F(FeatureLevelsTest, AnAnswerFromBeforeAMemberWasLinkedAnewDoesNotCount) {
  const std::string question = ask();
  levels.linked(kOther);
  levels.hear(kOther, {"level", question, all}, configuration);
  EXPECT_EQ(levels.target(configuration), FeatureLevel(0));
  const std::string next = ask();
  levels.hear(kOther, {"level", question, all}, configuration);
  EXPECT_EQ(levels.target(configuration), FeatureLevel(0));
  levels.hear(kOther, {"level", next, all}, configuration);
  EXPECT_EQ(levels.target(configuration), kFeatureLevelMax);
}

TEST_F(FeatureLevelsTest, AnswersWhatItSupportsUnlessItIsHeld) {
  levels.hear(kOther, {"level?", "7", "0"}, configuration);
  levels.hold(true);
  levels.hear(kOther, {"level?", "8", "0"}, configuration);
  ASSERT_EQ(notes.size(), 2u);
  EXPECT_THAT(notes[0].second, ElementsAre("level", "7", all));
  EXPECT_THAT(notes[1].second, ElementsAre("level", "8", fmt::to_string(kFeatureLevelFloor)));
}

TEST_F(FeatureLevelsTest, ALevelThatThisVersionDoesNotKnowIsNotAnsweredAndEndsNothing) {
  levels.hear(kOther, {"level?", "7", std::to_string(kFeatureLevelMax.number() + 1)},
              configuration);
  EXPECT_THAT(notes, IsEmpty());
}

TEST(FeatureLevel, ACommandAboveTheLevelNamesTheMemberToUpgrade) {
  NodeState state;
  command::CommandSpec spec;
  spec.name = "future";
  EXPECT_THAT(level_refusal(spec, {}, state), IsEmpty());
  spec.level = kFeatureLevelMax;
  state.level_held_back_by = 17;
  state.applied_index = 1;
  EXPECT_THAT(level_refusal(spec, {}, state), HasSubstr("upgrade node 17"));
  state.feature_level = kFeatureLevelMax;
  EXPECT_THAT(level_refusal(spec, {}, state), IsEmpty());
}

TEST(FeatureLevel, ANodeThatHasJustJoinedLetsClientsRetry) {
  NodeState state;
  command::CommandSpec spec;
  spec.level = kFeatureLevelMax;
  EXPECT_THAT(level_refusal(spec, {}, state), HasSubstr("TRYAGAIN"));
}

}  // namespace
}  // namespace kvorum::replica
