// Changes of the cluster, on a core with a single voter or on a follower that asks the leader.
#include "replica/members/administration.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/feature_level.h"

namespace kvorum::replica {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

const std::string kFloorWord = fmt::to_string(kFeatureLevelFloor);

raft::Core make_core(const std::vector<uint64_t>& voters) {
  raft::CoreOptions options;
  options.id = raft::NodeId(1);
  raft::Recovered nothing;
  nothing.snapshot.configuration.level = kFeatureLevelFloor;
  for (uint64_t id : voters) {
    nothing.snapshot.configuration.voters.emplace_back(id);
    nothing.snapshot.configuration.members.push_back(
        {raft::NodeId(id), fmt::format("host{}:1", id), ""});
  }
  return raft::Core(options, nothing);
}

struct AdministrationTest : testing::Test {
  explicit AdministrationTest(const std::vector<uint64_t>& voters = {1})
      : core(make_core(voters)) {}

  void settle() {
    core.tick();
    while (core.has_ready()) {
      raft::Ready ready = core.take_ready();
      for (const raft::Envelope& envelope : ready.messages) {
        const auto* append = std::get_if<raft::AppendRequest>(&envelope.message);
        if (append != nullptr) round = append->round;
      }
      if (ready.persist) core.persisted(ready.persist->token);
      for (const raft::EntryPtr& entry : ready.committed) {
        if (entry->kind == raft::EntryKind::kConfiguration) administration.committed(entry->id);
        core.applied(entry->id.index);
      }
    }
    administration.advance(++tick, 0);
  }
  void begin(const AdminWords& words, bool forward = true, uint64_t deadline = 1000) {
    administration.begin(
        decode_admin_request(words), forward, deadline,
        [this](bool ok, std::string text) { answers.push_back((ok ? "+" : "-") + text); });
  }

  raft::Core core;
  std::vector<peer::Request> asked;
  std::vector<AdminWords> notes;
  Administration administration{core,
                                [this](raft::NodeId, peer::Request request) {
                                  if (request.id == 0)
                                    return notes.push_back(std::move(request.words));
                                  asked.push_back(std::move(request));
                                },
                                [](raft::NodeId, const std::string&) {}};
  uint64_t tick = 0;
  uint64_t round = 0;  // the newest round that the core has sent
  std::vector<std::string> answers;
};

TEST_F(AdministrationTest, AddsALearnerAndSaysSoWhenItIsCommitted) {
  settle();
  begin({"add", "2", "host2:1", "host2:2", kFloorWord});
  EXPECT_THAT(answers, IsEmpty());
  settle();
  settle();
  EXPECT_THAT(answers, ElementsAre("+OK"));
  EXPECT_THAT(core.configuration().learners, ElementsAre(raft::NodeId(2)));
  EXPECT_EQ(core.configuration().members.at(1).client_address, "host2:2");
}

TEST_F(AdministrationTest, OrdersAClientsRequestBehindAllChangesOfTheUsers) {
  const auto add = [this](uint64_t users_version) {
    administration.begin(
        decode_admin_request({"add", "2", "host2:1", "", kFloorWord}), true, 1000,
        [this](bool, std::string text) { answers.push_back(std::move(text)); }, users_version);
    settle();
    settle();
  };
  settle();
  administration.know_users(4, false);
  add(4);
  EXPECT_THAT(answers, IsEmpty());
  administration.know_users(5, true);
  settle();
  EXPECT_THAT(answers, ElementsAre(kUsersOutdated));
  EXPECT_THAT(core.configuration().learners, IsEmpty());
  add(5);
  EXPECT_THAT(answers, ElementsAre(kUsersOutdated, "OK"));
}

TEST_F(AdministrationTest, AddingAMemberAgainChangesItsAddress) {
  settle();
  begin({"add", "1", "elsewhere:1", "", kFloorWord});
  settle();
  settle();
  EXPECT_THAT(answers, ElementsAre("+OK"));
  EXPECT_EQ(core.configuration().members.at(0).peer_address, "elsewhere:1");
  EXPECT_THAT(core.configuration().voters, ElementsAre(raft::NodeId(1)));
}

TEST_F(AdministrationTest, RefusesAnAddressThatAnotherMemberHas) {
  settle();
  begin({"add", "2", "host1:1", "", kFloorWord});
  settle();
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_THAT(answers[0], HasSubstr("has the peer address host1:1 already"));
}

TEST_F(AdministrationTest, RefusesWhatIsNoAddress) {
  settle();
  for (const std::string& address :
       {std::string("a b:1"), std::string("a:1\n9 b:1"), std::string(600, 'a')}) {
    answers.clear();
    begin({"add", "2", address, "", kFloorWord});
    settle();
    EXPECT_THAT(answers, ElementsAre("-ERR an address of a node is host:port"));
  }
}

TEST_F(AdministrationTest, AddsAMemberOnceHoweverOftenItAsks) {
  settle();
  for (int i = 0; i < 2; ++i) {
    begin({"add", "2", "host2:1", "host2:2", kFloorWord});
    settle();
    settle();
  }
  EXPECT_THAT(answers, ElementsAre("+OK", "+OK"));
  EXPECT_THAT(core.configuration().learners, ElementsAre(raft::NodeId(2)));
}

TEST_F(AdministrationTest, NoRequestBringsBackANodeThatWasRemoved) {
  settle();
  const AdminWords request{"add", "2", "host2:1", "", kFloorWord};
  begin(request);
  settle();
  settle();
  begin({"remove", "2"});
  // This one waits for the removal.
  begin(request);
  for (int i = 0; i < 3; ++i) settle();
  begin({"add", "2", "elsewhere:1", "", kFloorWord});
  settle();
  const std::string refusal = "-" + removed_before(raft::NodeId(2));
  EXPECT_THAT(answers, ElementsAre("+OK", "+OK", refusal, refusal));
  // A client that did not get the answer asks again.
  begin({"remove", "2"});
  settle();
  EXPECT_EQ(answers.back(), "+OK");
  EXPECT_EQ(core.configuration().members.size(), 1u);
}

TEST_F(AdministrationTest, MovesMembersAndNobodyElse) {
  settle();
  begin({"move", "1", "elsewhere:1", "elsewhere:2"});
  settle();
  settle();
  EXPECT_EQ(core.configuration().members.at(0).peer_address, "elsewhere:1");
  begin({"move", "2", "host2:1", ""});
  settle();
  ASSERT_EQ(answers.size(), 2u);
  EXPECT_EQ(answers[0], "+OK");
  EXPECT_THAT(answers[1], HasSubstr("-ERR node 2 is not a member"));
  EXPECT_EQ(core.configuration().members.size(), 1u);
}

TEST_F(AdministrationTest, RefusesToRemoveTheOnlyVoterOrAStranger) {
  settle();
  begin({"remove", "1"});
  begin({"remove", "9"});
  begin({"promote", "9"});
  begin({"dance", "9"});
  settle();
  ASSERT_EQ(answers.size(), 4u);
  EXPECT_THAT(answers[0], HasSubstr("only voter"));
  EXPECT_THAT(answers[1], HasSubstr("not a member"));
  EXPECT_THAT(answers[2], HasSubstr("not a member"));
  EXPECT_THAT(answers[3], HasSubstr("unknown request"));
}

TEST_F(AdministrationTest, WaitsForALearnerThatDoesNotAnswerAndSaysWhy) {
  settle();
  begin({"add", "2", "host2:1", "", kFloorWord});
  settle();
  settle();
  answers.clear();
  begin({"promote", "2"}, true, tick + 3);
  settle();
  EXPECT_THAT(answers, IsEmpty());
  settle();
  settle();
  settle();
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_THAT(answers[0], HasSubstr("-TRYAGAIN node 2 does not answer"));
  EXPECT_THAT(core.configuration().learners, ElementsAre(raft::NodeId(2)));
}

TEST_F(AdministrationTest, TwoChangesAtOnceHappenOneAfterTheOther) {
  settle();
  begin({"add", "2", "host2:1", "", kFloorWord});
  begin({"add", "3", "host3:1", "", kFloorWord});
  for (int i = 0; i < 4; ++i) settle();
  EXPECT_THAT(answers, ElementsAre("+OK", "+OK"));
  EXPECT_EQ(core.configuration().learners.size(), 2u);
}

// A single voter with learners that answer, so they are ready to vote.
struct GrowingTest : AdministrationTest {
  void add_learners(uint64_t first, uint64_t last) {
    for (uint64_t id = first; id <= last; ++id) {
      begin({"add", std::to_string(id), fmt::format("host{}:1", id), "", kFloorWord});
    }
    for (uint64_t id = first; id <= last; ++id) settle();
    settle();
  }
  void answer_from(uint64_t id) {
    core.step({raft::NodeId(id), raft::NodeId(1), core.term(),
               raft::AppendReply{.accepted = true,
                                 .round = round,
                                 .match = core.status().last.index,
                                 .rejected = {},
                                 .conflict = {}}});
  }
  void pass(int ticks) {
    for (int i = 0; i < ticks; ++i) {
      for (const raft::Member& member : core.configuration().members) {
        if (member.id.value() != 1) answer_from(member.id.value());
      }
      settle();
    }
  }
};

TEST_F(GrowingTest, TwoLearnersBecomeVotersInOneStep) {
  settle();
  add_learners(2, 2);
  pass(50);
  EXPECT_THAT(core.configuration().voters, ElementsAre(raft::NodeId(1)));
  add_learners(3, 3);
  for (int i = 0; i < 50 && core.configuration().voters.size() == 1; ++i) pass(1);
  EXPECT_EQ(core.configuration().voters.size(), 3u);
  pass(5);
  EXPECT_THAT(core.configuration().outgoing, IsEmpty());
  EXPECT_THAT(core.configuration().learners, IsEmpty());
}

TEST_F(GrowingTest, AnOperatorMayPromoteOneAlone) {
  settle();
  add_learners(2, 2);
  pass(5);
  answers.clear();
  begin({"promote", "2"});
  pass(5);
  EXPECT_THAT(answers, ElementsAre("+OK"));
  pass(50);
  EXPECT_EQ(core.configuration().voters.size(), 2u);
}

TEST_F(GrowingTest, ALearnerTakesThePlaceOfTheOnlyVoter) {
  settle();
  add_learners(2, 2);
  answers.clear();
  begin({"remove", "1"}, true, tick + 3);
  for (int i = 0; i < 4; ++i) settle();
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_THAT(answers[0], HasSubstr("-TRYAGAIN node 1 is the only voter, and node 2"));
  pass(5);
  answers.clear();
  begin({"remove", "1"});
  pass(10);
  EXPECT_THAT(answers, ElementsAre("+OK"));
  EXPECT_THAT(core.configuration().voters, ElementsAre(raft::NodeId(2)));
}

// Three voters, of which some can fall silent.
struct ThreeVotersTest : GrowingTest {
  ThreeVotersTest() {
    settle();
    add_learners(2, 3);
    pass(50);
    answers.clear();
  }
  void pass_with(const std::vector<uint64_t>& alive, int ticks) {
    for (int i = 0; i < ticks; ++i) {
      for (const uint64_t id : alive) answer_from(id);
      settle();
    }
  }
  static std::vector<uint64_t> numbers(const std::vector<raft::NodeId>& ids) {
    std::vector<uint64_t> result;
    for (const raft::NodeId id : ids) result.push_back(id.value());
    return result;
  }
  std::vector<uint64_t> voters() const { return numbers(core.configuration().voters); }
  std::vector<uint64_t> learners() const { return numbers(core.configuration().learners); }
};

TEST_F(ThreeVotersTest, RefusesARemovalThatLeavesNoLiveMajorityAndNamesTheDeadMember) {
  for (const char* healthy : {"2", "1"}) {
    answers.clear();
    begin({"remove", healthy});  // node 3 has answered until a moment ago
    pass_with({2}, 400);
    EXPECT_THAT(answers, ElementsAre(HasSubstr("-ERR this change would leave no live majority")));
    EXPECT_THAT(answers, ElementsAre(HasSubstr("node 3 at host3:1")));
  }
  answers.clear();
  begin({"remove", "3"});
  pass_with({2}, 5);
  EXPECT_THAT(answers, ElementsAre("+OK"));
}

TEST_F(ThreeVotersTest, ASuccessorTakesThePlaceOfASilentVoter) {
  begin({"add", "4", "host3:1", "", kFloorWord});
  pass(1);
  EXPECT_THAT(answers, ElementsAre(HasSubstr("node 3 has the peer address host3:1 already")));
  pass_with({2}, 20);
  begin({"add", "4", "host3:1", "", kFloorWord});
  begin({"add", "5", "host5:1", "", kFloorWord});
  pass_with({2, 4, 5}, 30);
  EXPECT_THAT(learners(), ElementsAre(4, 5)) << "a successor is not promoted as one of a pair";
  pass_with({2, 4, 5}, 100);
  EXPECT_THAT(voters(), ElementsAre(1, 2, 4));
  EXPECT_THAT(learners(), ElementsAre(5));
  EXPECT_THAT(numbers(core.configuration().removed), ElementsAre(3));
}

TEST_F(ThreeVotersTest, ASuccessorThatDoesNotAnswerReplacesNobody) {
  pass_with({2}, 20);
  begin({"add", "4", "host3:1", "", kFloorWord});
  pass_with({2}, 200);
  EXPECT_THAT(voters(), ElementsAre(1, 2, 3));
}

TEST_F(ThreeVotersTest, ALearnerThatMovesToAVotersAddressIsNoSuccessor) {
  add_learners(4, 4);
  pass(5);
  begin({"move", "4", "host3:1", ""});
  pass_with({2, 4}, 200);
  EXPECT_THAT(voters(), ElementsAre(1, 2, 3));
  begin({"move", "3", "host4:1", ""});
  pass(5);
  EXPECT_EQ(core.configuration().members.at(2).peer_address, "host4:1");
  EXPECT_EQ(core.configuration().members.at(3).peer_address, "host3:1");
}

TEST_F(GrowingTest, VotersShowOnlyWhenTheirChangeIsCommitted) {
  settle();
  add_learners(2, 3);
  while (core.configuration().voters.size() == 1) pass(1);
  while (core.configuration_index() > core.commit_index()) {
    EXPECT_THAT(committed_voters(core.status()), ElementsAre(raft::NodeId(1)));
    pass(1);
  }
  EXPECT_EQ(committed_voters(core.status()).size(), 3u);
}

TEST_F(GrowingTest, TellsOfTheMembers) {
  settle();
  add_learners(2, 2);
  answers.clear();
  begin({"members"}, false);
  settle();
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_THAT(answers[0], HasSubstr("node 2 does not answer"));
}

TEST_F(GrowingTest, TheFeatureLevelRisesOnceEveryMemberSupportsIt) {
  settle();
  add_learners(2, 2);
  pass(30);
  EXPECT_EQ(core.configuration().level, kFeatureLevelFloor);
  EXPECT_EQ(administration.level_held_back_by(), raft::NodeId(2));
  ASSERT_FALSE(notes.empty());
  administration.reported(raft::NodeId(2), {"level", notes.back()[1], "1000"});
  pass(30);
  EXPECT_EQ(core.configuration().level, kFeatureLevelMax);
  EXPECT_EQ(administration.level_held_back_by(), raft::kNoNode);
  // From now on, a node must support this level to join.
  answers.clear();
  begin({"add", "3", "host3:1", ""});
  begin({"add", "4", "host4:1", "", fmt::to_string(kFeatureLevelMax)});
  pass(5);
  ASSERT_EQ(answers.size(), 2u);
  EXPECT_THAT(answers[0], HasSubstr("node 3 runs a version of kvorum that supports only 0"));
  EXPECT_EQ(answers[1], "+OK");
}

TEST_F(GrowingTest, AnOperatorHoldsTheFeatureLevel) {
  administration.hold_feature_level(true);
  settle();
  pass(30);
  EXPECT_EQ(core.configuration().level, kFeatureLevelFloor);
  administration.hold_feature_level(false);
  pass(30);
  EXPECT_EQ(core.configuration().level, kFeatureLevelMax);
}

struct FollowerAdministrationTest : AdministrationTest {
  FollowerAdministrationTest() : AdministrationTest({1, 2, 3}) {}
  void hear_leader(uint64_t id, uint64_t term) {
    core.step({raft::NodeId(id), raft::NodeId(1), raft::Term(term), raft::AppendRequest{}});
    settle();
  }
};

TEST_F(FollowerAdministrationTest, AsksTheLeaderAndPassesItsAnswerOn) {
  begin({"remove", "3"});
  settle();
  EXPECT_THAT(asked, IsEmpty());
  hear_leader(2, 1);
  ASSERT_EQ(asked.size(), 1u);
  EXPECT_THAT(asked[0].words, ElementsAre("remove", "3"));
  settle();
  EXPECT_EQ(asked.size(), 1u);
  administration.answered({asked[0].id + 1, true, "for nobody"});
  EXPECT_THAT(answers, IsEmpty());
  administration.answered({asked[0].id, true, "OK"});
  EXPECT_THAT(answers, ElementsAre("+OK"));
}

TEST_F(FollowerAdministrationTest, AsksAgainOverANewLink) {
  begin({"remove", "3"});
  hear_leader(2, 1);
  administration.linked(raft::NodeId(3));
  settle();
  EXPECT_EQ(asked.size(), 1u);
  administration.linked(raft::NodeId(2));
  settle();
  ASSERT_EQ(asked.size(), 2u);
  EXPECT_THAT(asked[1].words, ElementsAre("remove", "3"));
  // The answer to the first request came late. Only the answer to the second one counts.
  administration.answered({asked[0].id, true, "OK"});
  EXPECT_THAT(answers, IsEmpty());
  administration.answered({asked[1].id, true, "OK"});
  EXPECT_THAT(answers, ElementsAre("+OK"));
}

TEST_F(FollowerAdministrationTest, AsksTheNextLeader) {
  begin({"remove", "3"});
  hear_leader(2, 1);
  hear_leader(3, 2);
  EXPECT_EQ(asked.size(), 2u);
  administration.answered({asked[1].id, false, "TRYAGAIN this node does not lead"});
  EXPECT_THAT(answers, IsEmpty());
  settle();
  EXPECT_EQ(asked.size(), 3u);
}

TEST_F(FollowerAdministrationTest, ATransferIsDoneWhenAnotherLeads) {
  begin({"transfer", "0"});
  hear_leader(2, 1);
  ASSERT_EQ(asked.size(), 1u);
  hear_leader(3, 2);
  EXPECT_EQ(asked.size(), 1u);
  EXPECT_THAT(answers, ElementsAre("+3"));
}

TEST_F(FollowerAdministrationTest, ATransferIsDoneWhenThisNodeTookOver) {
  begin({"transfer", "0"});
  hear_leader(2, 1);
  core.step({raft::NodeId(2), raft::NodeId(1), raft::Term(1), raft::TimeoutNow{}});
  settle();
  core.step({raft::NodeId(3), raft::NodeId(1), raft::Term(2),
             raft::VoteReply{.pre_vote = false, .granted = true}});
  settle();
  ASSERT_EQ(core.role(), raft::Role::kLeader);
  EXPECT_THAT(answers, ElementsAre("+1"));
}

TEST_F(FollowerAdministrationTest, WhatAPeerAsksIsNotAskedFurther) {
  begin({"remove", "3"}, false);
  hear_leader(2, 1);
  EXPECT_THAT(asked, IsEmpty());
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_THAT(answers[0], HasSubstr("-TRYAGAIN"));
}

TEST_F(FollowerAdministrationTest, AQuestionDoesNotWaitForALeader) {
  begin({"members"});
  settle();
  EXPECT_THAT(answers, ElementsAre(HasSubstr("-CLUSTERDOWN")));
}

TEST_F(FollowerAdministrationTest, GivesUpInTime) {
  begin({"transfer", "3"}, true, tick + 2);
  settle();
  settle();
  settle();
  EXPECT_THAT(answers, ElementsAre("-CLUSTERDOWN there is no leader, try again"));
  answers.clear();
  hear_leader(2, 1);
  begin({"remove", "3"}, true, tick + 2);
  settle();
  settle();
  settle();
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_THAT(answers[0], HasSubstr("-UNCERTAIN"));
}

}  // namespace
}  // namespace kvorum::replica
