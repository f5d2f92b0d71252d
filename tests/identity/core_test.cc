// What tests/sim/fleet does not vary: feature levels, trust, and the wording of questions.
#include "identity/core.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "identity/cluster_id.h"
#include "replica/members/feature_levels.h"

namespace kvorum::identity {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;

class IdentityCore : public testing::Test {
 protected:
  void start(const Lineage& lineage, bool is_member) {
    Stored stored;
    stored.identity.emplace().lineage = lineage;
    core.emplace(Options{self, {"other:1"}}, stored);
    if (is_member) core->members_changed({self});
    core->observe(facts);
  }

  template <class Wanted>
  std::vector<Wanted> take() {
    std::vector<Wanted> found;
    for (const Action& action : core->take_actions()) {
      if (const auto* wanted = std::get_if<Wanted>(&action)) found.push_back(*wanted);
    }
    return found;
  }

  // Returns the last question that was open.
  Words answer_with(const Answer& answer) {
    const std::vector<Ask> asks = take<Ask>();
    for (const Ask& ask : asks) core->finished(ask.ticket, answer);
    return asks.empty() ? Words{} : asks.back().words;
  }

  // What the node says about its cluster to a node of the cluster with this claim.
  std::string claim_against(const std::string& claim) {
    core->question(9, {"lineage", claim, "7"});
    return take<Reply>().at(0).text;
  }

  const raft::Member self{raft::NodeId(7), "self:1", "self:2", "west"};
  const Lineage first{std::string(32, 'a')};
  const Lineage second = first.descendant(std::string(32, 'b'), 5);
  const Answer silence = tl::unexpected(QuestionError{QuestionError::Kind::kSilence, ""});
  const std::string introduction = first.cluster + " 1 other:2\n1 other:1\n";
  Facts facts;
  std::optional<Core> core;
};

TEST_F(IdentityCore, NamesItsSiteThroughANodeThatDoesNotKnowTheLevel) {
  start(first, false);
  core->look();
  answer_with(introduction);
  EXPECT_THAT(answer_with("0 10"), ElementsAre("level"));
  EXPECT_THAT(answer_with("OK"),
              ElementsAre("add", "7", "self:1", "self:2", testing::_, "west", "learner"));
}

TEST_F(IdentityCore, DoesNotJoinAClusterBelowTheFloor) {
  start(first, false);
  core->look();
  answer_with(introduction);
  EXPECT_THAT(answer_with("10 10"), ElementsAre("level"));
  EXPECT_TRUE(take<Ask>().empty());
}

TEST_F(IdentityCore, DoesNotGuessALevelThatItWasNotTold) {
  start(first, false);
  core->look();
  answer_with(introduction);
  EXPECT_THAT(answer_with(silence), ElementsAre("level"));
  EXPECT_TRUE(take<Ask>().empty());
}

TEST_F(IdentityCore, ReplicatesTheLineageOfItsFolder) {
  start(second, true);
  core->look();
  answer_with(silence);
  const std::vector<Change> changes = take<Change>();
  ASSERT_EQ(changes.size(), 1U);
  EXPECT_THAT(encode(changes[0].request), ElementsAre("lineage", second.text()));
}

TEST_F(IdentityCore, StopsOnlyForAnEstablishedClusterThatItTrusts) {
  const auto stops = [this](Trust trust, const Words& question) {
    start(first, true);
    core->set_trust(trust);
    core->question(1, question);
    return core->is_stopping();
  };
  for (const Words& question : {Words{"lineage", "established " + second.text(), "0"},
                                Words{"given-up", first.cluster, "why"}}) {
    EXPECT_TRUE(stops(Trust::kYes, question));
    EXPECT_FALSE(stops(Trust::kNo, question));
    EXPECT_FALSE(stops(Trust::kNotKnownYet, question));
  }
  EXPECT_FALSE(stops(Trust::kYes, {"lineage", "forming " + second.text(), "7"}));
  EXPECT_FALSE(stops(Trust::kYes, {"lineage", "established nonsense", "x"}));
  EXPECT_FALSE(stops(Trust::kYes, {"given-up", second.cluster, "why"}));
}

TEST_F(IdentityCore, YieldsToARivalOnlyThroughItsLog) {
  const Lineage own = first.descendant(std::string(32, 'c'), 9);
  facts.standing.hears_leader = true;
  facts.committed_lineage = own.text() + "writes none;";
  start(own, true);
  core->question(1, {"lineage", "established " + second.text() + "writes accepted;", "7"});
  EXPECT_TRUE(take<Change>().empty());
  core->question(2, {"lineage", "serving " + second.text() + "writes accepted;", "7"});
  EXPECT_THAT(encode(take<Change>().at(0).request), ElementsAre("yield", second.cluster));
  core->look();
  EXPECT_FALSE(core->is_stopping());
  facts.committed_lineage = own.text() + "writes yielded " + second.cluster + ";";
  core->observe(facts);
  core->look();
  EXPECT_TRUE(core->is_stopping());
}

TEST_F(IdentityCore, BelowTheLevelLeavesTheChoiceBetweenRivalsToAnOperator) {
  facts.standing.hears_leader = true;
  start(first.descendant(std::string(32, 'c'), 1), true);
  const std::string rival = second.text() + "at rival:1;";
  core->question(1, {"lineage", "serving " + rival, "7"});
  EXPECT_TRUE(take<Change>().empty());
  EXPECT_THAT(core->rivals(), ElementsAre(second.cluster));
  for (const std::string state : {"established ", "serving "}) {
    EXPECT_FALSE(core->is_stopping());
    core->take_over(2, {.confirmed = true, .yield_to = second.cluster});
    answer_with(state + rival);
  }
  EXPECT_TRUE(core->is_stopping());
}

// Otherwise two operators could stop both clusters at once.
TEST_F(IdentityCore, DoesNotClaimToServeWhileItMayYield) {
  facts.standing.hears_leader = true;
  start(first.descendant(std::string(32, 'c'), 1), true);
  const std::string rival = second.text() + "at rival:1;";
  EXPECT_THAT(claim_against("serving " + rival), StartsWith("serving "));
  core->take_over(2, {.confirmed = true, .yield_to = second.cluster});
  const Ticket asked = take<Ask>().at(0).ticket;
  EXPECT_THAT(claim_against("established " + rival), StartsWith("established "));
  core->finished(asked, "established " + rival);
  EXPECT_THAT(take<Report>().at(0).report.error().message, StartsWith("TRYAGAIN"));
  EXPECT_THAT(claim_against("serving " + rival), StartsWith("serving "));
}

TEST_F(IdentityCore, AReadOnlyNodeDoesNotClaimToServe) {
  facts.standing.hears_leader = true;
  for (const bool read_only : {false, true}) {
    Stored stored;
    stored.identity.emplace().lineage = first.descendant(std::string(32, 'c'), 1);
    core.emplace(Options{.self = self, .listed = {}, .read_only = read_only}, stored);
    core->observe(facts);
    EXPECT_THAT(claim_against("serving " + second.text()),
                StartsWith(read_only ? "established " : "serving "));
  }
}

TEST_F(IdentityCore, AnEmptyNodeWaitsForItsSilentListBeforeItJoinsACaller) {
  core.emplace(Options{self, {"self:1", "other:1"}, 2}, Stored{});
  for (const int seconds : {0, 29, 30}) {
    core->observe({std::chrono::seconds(seconds)});
    core->question(1, {"lineage", "serving " + second.text() + "at caller:1;", "7"});
    core->look();
    answer_with(silence);
    EXPECT_EQ(answer_with("11 11"), seconds == 30 ? Words{"level"} : Words{});
  }
  EXPECT_EQ(take<Begin>().at(0).cluster, second.cluster);
}

TEST_F(IdentityCore, DoesNotStopForADescendantWhoseFounderIsStillAMember) {
  Lineage copy = second;
  copy.forced_on = raft::NodeId(3);
  start(first, true);
  for (const bool linked : {true, false}) {
    core->set_linked(copy.forced_on, linked);
    core->question(1, {"lineage", "serving " + copy.text(), "7"});
    EXPECT_EQ(core->is_stopping(), !linked);
  }
}

TEST_F(IdentityCore, AnEmptyNodeFoundsNothingWhileAnEarlierVersionCalls) {
  core.emplace(Options{self, {"self:1", "other:1"}, 2}, Stored{});
  core->question(1, {"lineage", "serving " + second.text(), "7"});
  for (const int seconds : {0, 5, 20}) {
    core->observe({std::chrono::seconds(seconds)});
    core->look();
    answer_with("3 3");
    EXPECT_EQ(take<Begin>().size(), seconds == 20 ? 1U : 0U);
  }
}

// The founder leads, but has found its data damaged before this node could get them.
TEST_F(IdentityCore, TakesOverFromAFounderThatCannotSendItsData) {
  const raft::Member other{raft::NodeId(1), "other:1", "other:2", "west"};
  Lineage forming = second;
  forming.takeover = {raft::Index(1000), {}, 0, other.id, {other.id, self.id}, {}};
  Standing& own = facts.standing;
  own = {self.id, second.cluster, {raft::Term(1), raft::Index(9)},
         0,       raft::Index(9), {},
         true,    false,          false,
         {}};
  own.configuration.level = kFeatureLevelFloor;
  own.configuration.voters = {raft::NodeId(2)};
  own.configuration.learners = {other.id, self.id};
  own.configuration.members = {other, {raft::NodeId(2), "", ""}, self};
  facts.leader = other.id;
  start(forming, true);
  core->members_changed(own.configuration.members);
  facts.now = std::chrono::minutes(3);
  core->observe(facts);
  Standing founder = own;
  founder.node = other.id;
  founder.last.index = raft::Index(1001);
  founder.applied = raft::Index(1000);
  core->take_over(1, {true});
  answer_with(founder.encode());
  EXPECT_THAT(take<Report>().at(0).report.error().message, HasSubstr("has a leader"));
  founder.has_wrong_state = true;
  core->take_over(2, {true});
  answer_with(founder.encode());
  EXPECT_EQ(answer_with("OK").at(0), "promise");
  EXPECT_EQ(take<Save>().at(0).file, Save::File::kPromise);
}

TEST_F(IdentityCore, WaitsForItsInvitationOnlyWhileItsPromiseCounts) {
  start(first, true);
  core->question(
      1, {"promise",
          TakeoverPlan{first.cluster, raft::NodeId(1), "", {raft::NodeId(1), self.id}}.text()});
  facts.standing.last = {raft::Term(2), raft::Index(9)};
  for (const int minutes : {1, 3}) {
    facts.now = std::chrono::minutes(minutes);
    core->observe(facts);
    core->question(2, {"given-up", first.cluster, "why"});
    EXPECT_EQ(core->is_stopping(), minutes == 3);
  }
}

TEST_F(IdentityCore, AnOlderLineageStopsAFoundingAtAnAddressThatItOnlyLists) {
  facts.wall_ms = 1'800'000'000'000;
  for (const bool older : {true, false}) {
    start(Lineage{founding_id(1, facts.wall_ms - (older ? 9 : 1))}.descendant(second.cluster, 0),
          true);
    core->look();
    const Words probe = take<Ask>().at(0).words;
    start({founding_id(2, facts.wall_ms - 5)}, true);
    core->question(1, probe);
    EXPECT_EQ(core->is_stopping(), older);
  }
}

// This node is a replica. Only it knows that the other one is the sole voter.
class DeadlockedVoters : public IdentityCore {
 protected:
  DeadlockedVoters() {
    Standing& own = facts.standing;
    own.node = self.id;
    own.cluster = first.cluster;
    own.last = {raft::Term(1), raft::Index(9)};
    own.applied = own.last.index;
    own.candidacy = Candidacy::kNo;
    own.configuration.level = kFeatureLevelFloor;
    own.configuration.voters = {raft::NodeId(1)};
    own.configuration.learners = {self.id};
    own.configuration.members = {{raft::NodeId(1), "other:1", "other:2", "west"}, self};
    voter = own;
    voter.node = raft::NodeId(1);
    voter.last.index = voter.applied = raft::Index(5);
    start(first, true);
    core->members_changed(own.configuration.members);
  }

  // The times of the command and of the voter's answer are in seconds.
  std::string take_over(int asked, int answered, bool confirmed = true) {
    facts.now = std::chrono::seconds(asked);
    core->observe(facts);
    core->take_over(1, {confirmed});
    facts.now = std::chrono::seconds(answered);
    core->observe(facts);
    answer_with(voter.encode());
    const Action next = core->take_actions().at(0);
    if (const auto* ask = std::get_if<Ask>(&next)) return ask->words[0];
    const Result<TakeoverReport>& report = std::get<Report>(next).report;
    return report ? "previewed" : report.error().message;
  }

  Standing voter;
};

TEST_F(DeadlockedVoters, AreTakenOverOnceLateMessagesHaveArrived) {
  EXPECT_EQ(take_over(50, 50, false), "previewed");
  EXPECT_THAT(take_over(100, 103), HasSubstr("may yet elect"));
  EXPECT_THAT(take_over(112, 115), HasSubstr("may yet elect"));
  EXPECT_EQ(take_over(115, 115), "promise");
}

TEST_F(DeadlockedVoters, AreGivenTimeAgainAfterAChange) {
  EXPECT_THAT(take_over(100, 100), HasSubstr("may yet elect"));
  voter.candidacy = Candidacy::kYes;
  EXPECT_THAT(take_over(110, 110), HasSubstr("majority of the voters"));
  voter.candidacy = Candidacy::kNo;
  EXPECT_THAT(take_over(120, 120), HasSubstr("may yet elect"));
  ++voter.last.index;
  EXPECT_THAT(take_over(130, 130), HasSubstr("may yet elect"));
  EXPECT_EQ(take_over(140, 140), "promise");
}

}  // namespace
}  // namespace kvorum::identity
