#include "replica/consensus/group_commit.h"

#include <gtest/gtest.h>

namespace kvorum::replica {
namespace {

using namespace std::chrono_literals;

struct GroupCommitTest : testing::Test {
  void use_disk(Monotonic sync) {
    Monotonic average(0);
    for (int number = 0; number < 200; ++number) average = average_sync(average, sync);
    group.set_sync(average);
  }
  // Each session writes once.
  void write(uint64_t first_session, uint64_t count = 1) {
    for (uint64_t session = first_session; session < first_session + count; ++session) {
      group.add(session, 1, 100);
    }
  }
  bool sends(bool is_answered) { return !group.decide(is_answered, now); }
  // Lets time pass until the batches are sent. Returns how much.
  Monotonic wait(bool is_answered) {
    const Monotonic began = now;
    while (const std::optional<Monotonic> until = group.decide(is_answered, now)) now = *until;
    return now - began;
  }

  GroupCommit group{GroupCommit::Writers::kClients};
  Monotonic now = 1s;
};

TEST_F(GroupCommitTest, NeverWaitsOnAQuickDiskThatStallsOnce) {
  group.set_sync(average_sync(200us, 1s));
  for (uint64_t session = 0; session < 10; ++session) {
    write(session);
    EXPECT_TRUE(sends(false));
  }
}

TEST_F(GroupCommitTest, DoesNotDelayALoneConnection) {
  use_disk(2ms);
  for (int number = 0; number < 10; ++number, now += 2ms) {
    write(7);
    EXPECT_TRUE(sends(true));
    EXPECT_TRUE(sends(true));
  }
}

TEST_F(GroupCommitTest, JoinsTwoGroupsOfWriters) {
  use_disk(2ms);
  write(0, 10);
  ASSERT_TRUE(sends(true));
  write(10, 10);
  EXPECT_FALSE(sends(false));
  now += 2ms;
  EXPECT_FALSE(sends(true));
  write(0, 9);
  EXPECT_FALSE(sends(true));
  write(9);
  EXPECT_TRUE(sends(true));
}

TEST_F(GroupCommitTest, WaitsLongerForAGroupThanForAClient) {
  const auto patience = [this](GroupCommit::Writers writers) {
    GroupCommit commit(writers);
    commit.set_sync(2ms);
    commit.add(1, 1);
    commit.add(2, 1);
    EXPECT_FALSE(commit.decide(true, now));
    EXPECT_FALSE(commit.decide(true, now));
    commit.add(1, 1);
    return commit.decide(true, now).value_or(now) - now;
  };
  EXPECT_EQ(patience(GroupCommit::Writers::kClients), 500us);
  EXPECT_EQ(patience(GroupCommit::Writers::kGroups), 1ms);
}

TEST_F(GroupCommitTest, SendsAFullGroupAtOnce) {
  use_disk(2ms);
  write(0);
  ASSERT_TRUE(sends(true));
  write(1, 600);
  EXPECT_TRUE(sends(false));
  group.add(0, 1, 1 << 20);
  EXPECT_TRUE(sends(false));
}

TEST_F(GroupCommitTest, WaitsOnlyMillisecondsForADiskThatHangs) {
  use_disk(10s);
  write(0);
  ASSERT_TRUE(sends(true));
  write(1);
  EXPECT_LT(wait(false), 20ms);
}

// Either distant members answer late, or no client writes twice.
TEST_F(GroupCommitTest, RarelyWaitsWhileThatIsInVainAndResumesAfterwards) {
  use_disk(1ms);
  uint64_t session = 0;
  for (const bool is_answered : {false, true}) {
    int waits = 0;
    for (int number = 0; number < 1000; ++number, now += 1ms) {
      write(++session);
      waits += wait(is_answered) > 0s ? 1 : 0;
    }
    EXPECT_GT(waits, 0);
    EXPECT_LT(waits, 50);
  }
  now += 100ms;
  for (int number = 0; number < 100; ++number, now += 1ms) {
    write(0);
    EXPECT_TRUE(!sends(true) || number <= 32) << "the first wait is in vain, and begins a pause";
    write(1);
    wait(true);
  }
}

}  // namespace
}  // namespace kvorum::replica
