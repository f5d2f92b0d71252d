// The cluster time, on cores that the test drives and with clocks that are wrong.
#include "replica/consensus/cluster_time.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>

#include "tests/raft/cluster.h"

namespace kvorum::replica {
namespace {

constexpr UnixMillis kTrueTime = 1'700'000'000'000;
constexpr UnixMillis kDay = 86'400'000;

// Members that receive notes immediately.
class ClusterTimeTest : public testing::Test {
 protected:
  struct Member {
    ManualClock clock{kTrueTime};
    PublishedTime published;
    std::unique_ptr<ClusterTime> time;
  };

  void start(uint64_t id, int64_t wrong_by_ms = 0) {
    Member& member = members_[id];
    member.clock.set_wall_ms(kTrueTime + passed_ + static_cast<UnixMillis>(wrong_by_ms));
    member.time = std::make_unique<ClusterTime>(
        cluster_.core(id), member.clock, member.published,
        [this, id](raft::NodeId to, const Note& note) {
          auto found = members_.find(to.value());
          if (found == members_.end() || found->second.time == nullptr) return;
          found->second.time->heard(raft::NodeId(id), note);
        });
  }
  void elect(uint64_t id) {
    cluster_.elect(id);
    for (auto& [each, member] : members_) member.time->leader_changed();
  }
  // Lets this much true time pass, in steps of one tick.
  void pass(uint64_t ms) {
    for (uint64_t left = ms; left > 0; left -= 10) {
      passed_ += 10;
      for (auto& [id, member] : members_) {
        member.clock.advance_ms(10);
        member.time->advance();
      }
    }
  }
  UnixMillis now(uint64_t id) { return members_[id].time->now(); }
  UnixMillis for_reads(uint64_t id) {
    return members_[id].published.for_reads(members_[id].clock.monotonic());
  }
  UnixMillis true_time() const { return kTrueTime + passed_; }

  raft::test::Cluster cluster_{{1, 2, 3}};
  std::map<uint64_t, Member> members_;
  uint64_t passed_ = 0;
};

void expect_near(UnixMillis time, UnixMillis wanted, UnixMillis tolerance) {
  EXPECT_LE(time, wanted + tolerance);
  EXPECT_GE(time + tolerance, wanted);
}

TEST_F(ClusterTimeTest, IsTheWallClockThatAMajorityHasReached) {
  for (uint64_t id : {1, 2, 3}) start(id);
  elect(1);
  pass(2000);
  for (uint64_t id : {1, 2, 3}) expect_near(now(id), true_time(), 25);
}

TEST_F(ClusterTimeTest, OneClockThatIsADayAheadChangesNothing) {
  for (uint64_t wrong : {1, 2}) {
    members_.clear();
    for (uint64_t id : {1, 2, 3}) start(id, id == wrong ? int64_t{kDay} : 0);
    elect(1);
    pass(5000);
    for (uint64_t id : {1, 2, 3}) expect_near(now(id), true_time(), 25);
  }
}

TEST_F(ClusterTimeTest, ANewLeaderWithAWrongClockContinues) {
  for (uint64_t id : {1, 2, 3}) start(id, id == 2 ? int64_t{kDay} : 0);
  elect(1);
  pass(5000);
  elect(2);
  expect_near(now(2), true_time(), 25);
  pass(5000);
  expect_near(now(2), true_time(), 100);
}

// Clients that saw a key expire must not find it again on this node.
TEST_F(ClusterTimeTest, AFollowerThatMissesItsLeaderKeepsWhatItWasTold) {
  for (uint64_t id : {1, 2}) start(id);
  elect(1);
  pass(2000);
  const UnixMillis told = for_reads(2);
  expect_near(told, true_time(), 1000);
  members_[2].time->leader_changed();  // in the same term
  EXPECT_GE(for_reads(2), told);
  elect(3);
  EXPECT_EQ(for_reads(2), 0u) << "the new leader's time may be earlier";
}

TEST_F(ClusterTimeTest, ALeaderThatIsNoneAnyMoreKeepsWhatItsClientsSaw) {
  for (uint64_t id : {1, 2, 3}) start(id);
  elect(1);
  pass(2000);
  const UnixMillis seen = for_reads(1);
  members_[1].published.leader_lost(members_[1].clock.monotonic());
  EXPECT_GE(for_reads(1), seen);
}

// The whole cluster was down, and two leaders are elected in quick succession.
TEST_F(ClusterTimeTest, ALeaderTellsNobodyATimeThatItOnlyGuesses) {
  for (uint64_t id : {1, 2, 3}) start(id);
  elect(1);
  elect(2);
  pass(2000);
  for (uint64_t id : {1, 2, 3}) expect_near(now(id), true_time(), 25);
}

TEST_F(ClusterTimeTest, WithTooFewClocksKnownItAdvancesAllTheSame) {
  start(1);
  elect(1);
  const UnixMillis before = now(1);
  pass(400);  // others may still send their clocks
  EXPECT_EQ(now(1), before + 400);
  EXPECT_FALSE(members_[1].time->known());
}

// The other members' notes were lost, which says nothing about their clocks.
TEST_F(ClusterTimeTest, ALeaderWithAWrongClockWaitsForTheOthers) {
  start(1, kDay);
  elect(1);
  pass(2000);
  EXPECT_FALSE(members_[1].time->known());
  start(2);
  start(3);
  pass(2000);
  EXPECT_TRUE(members_[1].time->known());
  expect_near(now(1), true_time(), 100);
}

TEST_F(ClusterTimeTest, ARestartOfAllKeepsTheLagAndThenWorksItOff) {
  for (const uint64_t id : {1, 2, 3}) {
    members_[id].published.set_lag_ms(5000);
    start(id);
  }
  elect(1);
  pass(1000);
  expect_near(now(1), true_time() - 5000, 50);
  pass(100'000);
  expect_near(now(1), true_time() - 4000, 50);
  expect_near(members_[2].published.lag_ms(), 4000, 50);
}

TEST_F(ClusterTimeTest, ALeaderThatRestartsAloneKeepsTheLag) {
  for (const uint64_t id : {1, 2, 3}) {
    members_[id].published.set_lag_ms(5000);
    start(id);
  }
  elect(1);
  pass(1000);
  start(1);
  for (auto& [id, member] : members_) member.time->leader_changed();
  pass(1000);
  EXPECT_TRUE(members_[1].time->known());
  expect_near(now(1), true_time() - 5000, 50);
}

TEST_F(ClusterTimeTest, TheLagOfOneMemberDelaysNothing) {
  members_[1].published.set_lag_ms(5000);
  for (const uint64_t id : {1, 2, 3}) start(id);
  elect(1);
  pass(1000);
  expect_near(now(1), true_time(), 50);
}

// A single node after a restart. `stamped` is the timestamp of its last entry.
struct Alone {
  Alone(UnixMillis stamped, UnixMillis wall) : clock(wall) {
    cluster.tick(1);
    cluster.propose(1, "x", stamped);
    restarted.emplace(cluster.core(1), clock, published, ClusterTime::Tell());
  }

  raft::test::Cluster cluster{{1}};
  ManualClock clock;
  PublishedTime published;
  std::optional<ClusterTime> restarted;
};

TEST(ClusterTimeAlone, AfterARunWithAClockADayAheadItGoesOn) {
  Alone alone(kTrueTime + kDay, kTrueTime);
  ManualClock& clock = alone.clock;
  ClusterTime& time = *alone.restarted;
  const UnixMillis before = time.now();
  EXPECT_EQ(before, kTrueTime + kDay);
  for (int i = 0; i < 100; ++i) {
    clock.advance_ms(10);
    time.advance();
  }
  EXPECT_GE(time.now(), before + 890) << "at nine tenths of the speed";
  EXPECT_LE(time.now(), before + 1000);
}

TEST(ClusterTimeAlone, NeverGoesBackWhenItIsSlowedDown) {
  Alone alone(kTrueTime + kDay, kTrueTime);
  ManualClock& clock = alone.clock;
  ClusterTime& time = *alone.restarted;
  UnixMillis last = 0;
  for (int i = 0; i < 1000; ++i) {
    clock.advance_ms(1);
    if (i % 10 == 0) time.advance();
    EXPECT_GE(time.now(), last);
    last = time.now();
  }
}

TEST(ClusterTimeAlone, AfterTimeInWhichItWasDownItCatchesUpAtOnce) {
  Alone alone(kTrueTime, kTrueTime + kDay);
  ManualClock& clock = alone.clock;
  ClusterTime& time = *alone.restarted;
  time.advance();
  EXPECT_EQ(time.now(), kTrueTime + kDay);
  // Later the wall clock jumps. Keys must not expire because of that.
  clock.set_wall_ms(kTrueTime + 3 * kDay);
  clock.advance_ms(1000);
  time.advance();
  EXPECT_LE(time.now(), kTrueTime + kDay + 1010);
  EXPECT_EQ(alone.published.lag_ms(), 0U) << "a restart corrects so long a lag";
}

}  // namespace
}  // namespace kvorum::replica
