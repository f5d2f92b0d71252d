// A leader with a full disk. The test answers for the other two voters.
#include "replica/members/disk_handover.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <utility>

#include "tests/replica/lone_stages.h"

namespace kvorum::replica {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Note = std::vector<std::string>;

constexpr raft::NodeId kFirstVoter{1};
constexpr raft::NodeId kSecondVoter{2};
constexpr raft::NodeId kThirdVoter{3};

raft::Core make_core() {
  raft::CoreOptions options;
  options.id = kFirstVoter;
  raft::Recovered nothing;
  for (raft::NodeId id : {kFirstVoter, kSecondVoter, kThirdVoter}) {
    nothing.snapshot.configuration.voters.push_back(id);
    nothing.snapshot.configuration.members.push_back({id, fmt::format("host{}:1", id), ""});
  }
  return raft::Core(options, nothing);
}

struct DiskHandoverTest : testing::Test, NoClients, NoPeers {
  void send(raft::NodeId to, peer::Message message) override {
    peer::Request& note = std::get<peer::Request>(message);
    EXPECT_EQ(note.id, 0U) << "nobody answers it";
    told.emplace_back(to, std::move(note.words));
  }
  // The other two voters grant every vote and acknowledge everything.
  void settle() {
    while (core.has_ready()) {
      raft::Ready ready = core.take_ready();
      if (ready.persist) core.persisted(ready.persist->token);
      for (const raft::Envelope& sent : ready.messages) answer(sent);
      for (const raft::EntryPtr& entry : ready.committed) core.applied(entry->id.index);
    }
  }
  void answer(const raft::Envelope& sent) {
    raft::Envelope reply{sent.to, kFirstVoter, sent.term, {}};
    if (const auto* vote = std::get_if<raft::VoteRequest>(&sent.message)) {
      reply.message = raft::VoteReply{.pre_vote = vote->pre_vote, .granted = true};
    } else if (const auto* append = std::get_if<raft::AppendRequest>(&sent.message)) {
      const raft::Index match =
          append->entries.empty() ? append->previous.index : append->entries.back()->id.index;
      reply.message = raft::AppendReply{.accepted = true, .round = append->round, .match = match};
    } else {
      if (std::holds_alternative<raft::TimeoutNow>(sent.message)) successors.push_back(sent.to);
      return;
    }
    core.step(std::move(reply));
  }
  void lead() {
    for (int i = 0; i < 10'000 && !core.leader_ready(); ++i) {
      core.tick();
      settle();
    }
    ASSERT_TRUE(core.leader_ready());
  }
  void advance() {
    now += std::chrono::seconds(1);
    handover.advance(now);
    settle();
  }

  raft::Core core = make_core();
  NodeState state;
  std::vector<std::pair<raft::NodeId, Note>> told;
  RaftStageOptions options;
  ManualClock clock;
  Ticks ticks{options, clock.monotonic()};
  DiskHandover handover{StageContext{core, options, ticks, clock, state, *this, *this}};
  Monotonic now{std::chrono::seconds(100)};
  std::vector<raft::NodeId> successors;  // nodes that were asked to start an election
};

TEST_F(DiskHandoverTest, HandsOverToAVoterThatHasRoom) {
  lead();
  handover.heard(kSecondVoter, {"disk", "full"}, now);
  handover.heard(kThirdVoter, {"disk", "free"}, now);
  advance();
  EXPECT_THAT(successors, IsEmpty());
  state.disk_low = true;
  advance();
  EXPECT_THAT(successors, ElementsAre(kThirdVoter));
}

TEST_F(DiskHandoverTest, ChoosesAVoterAtItsMarginOnlyIfItsOwnDiskStaysLow) {
  lead();
  for (int second = 0; second < 30; ++second) {
    state.disk_low = second % 10 != 0;
    handover.heard(kThirdVoter, {"disk", "marginal"}, now);
    advance();
  }
  EXPECT_THAT(successors, IsEmpty());
  advance();
  EXPECT_THAT(successors, ElementsAre(kThirdVoter));
}

TEST_F(DiskHandoverTest, ChoosesAVoterAtItsMarginAtOnceIfItCannotLog) {
  lead();
  advance();
  state.disk_low = state.log_blocked = true;
  handover.heard(kThirdVoter, {"disk", "marginal"}, now);
  advance();
  EXPECT_THAT(successors, ElementsAre(kThirdVoter));
}

TEST_F(DiskHandoverTest, StaysWhenNobodyIsKnownToHaveRoom) {
  lead();
  state.log_blocked = true;
  advance();
  handover.heard(kThirdVoter, {"disk", "free"}, now);
  handover.heard(kThirdVoter, {"disk", "full"}, now);
  handover.heard(raft::NodeId(4), {"disk", "free"}, now);
  advance();
  handover.heard(kSecondVoter, {"disk", "free"}, now);
  now += std::chrono::minutes(1);
  advance();
  EXPECT_THAT(successors, IsEmpty());
}

TEST_F(DiskHandoverTest, TellsTheLeaderAtOnceWhenSomethingChangesAndThenNowAndThen) {
  handover.advance(now);
  EXPECT_THAT(told, IsEmpty()) << "there is no leader";
  core.step({kSecondVoter, kFirstVoter, raft::Term(5), raft::AppendRequest{}});
  const auto free = std::pair(kSecondVoter, Note{"disk", "free"});
  const auto full = std::pair(kSecondVoter, Note{"disk", "full"});
  for (int i = 0; i < 3; ++i) handover.advance(now);
  EXPECT_THAT(told, ElementsAre(free));
  state.disk_low = true;
  for (int i = 0; i < 3; ++i) handover.advance(now);
  EXPECT_THAT(told, ElementsAre(free, full));
  advance();
  EXPECT_THAT(told, ElementsAre(free, full, full));
}

TEST_F(DiskHandoverTest, ADamagedLeaderStaysUnlessAnotherVoterIsIntact) {
  lead();
  state.scrub.damaged.store(true);
  handover.heard(kSecondVoter, {"disk", "full"}, now);
  advance();
  EXPECT_THAT(successors, IsEmpty());
  handover.heard(kThirdVoter, {"disk", "free"}, now);
  advance();
  EXPECT_THAT(successors, ElementsAre(kThirdVoter));
}

struct SlowDiskTest : DiskHandoverTest {
  void SetUp() override {
    options.disk_stall = std::chrono::seconds(2);
    lead();
  }
  // The three voters' syncs take so many milliseconds.
  void run(int seconds, int own, int second, int third) {
    for (int i = 0; i < seconds; ++i) {
      state.sync_times.note(std::chrono::milliseconds(own));
      state.wal_syncs.fetch_add(1);
      for (const auto& [id, ms] :
           {std::pair(kSecondVoter, second), std::pair(kThirdVoter, third)}) {
        handover.heard(id, {"disk", "free"}, now);
        handover.heard(id, {"disk-sync", std::to_string(ms * 1000)}, now);
      }
      advance();
    }
  }
};

TEST_F(SlowDiskTest, HandsOverOnlyAfterTenSlowSecondsInARow) {
  run(9, 100, 1, 1);
  run(1, 2, 1, 1);
  run(9, 100, 1, 1);
  EXPECT_THAT(successors, IsEmpty());
  run(1, 100, 1, 1);
  EXPECT_THAT(successors, ElementsAre(kSecondVoter));
}

TEST_F(SlowDiskTest, StaysIfLittleWouldBeGained) {
  run(30, 15, 1, 1);
  run(30, 300, 100, 100);
  run(30, 300, 1, 300);
  options.disk_stall = {};
  run(30, 300, 1, 1);
  EXPECT_THAT(successors, IsEmpty());
}

TEST_F(SlowDiskTest, DoesNotOfferToLeadAgainForTenMinutes) {
  run(10, 100, 1, 1);
  core.step({kSecondVoter, kFirstVoter, core.term().next(), raft::AppendRequest{}});
  run(590, 1, 100, 1);
  EXPECT_EQ(told.back().second, (Note{"disk-sync", "4294967295"}));
  run(20, 1, 100, 1);
  EXPECT_EQ(told.back().second, (Note{"disk-sync", "1000"}));
}

}  // namespace
}  // namespace kvorum::replica
