#include "node/peers/snapshot_turns.h"

#include <gtest/gtest.h>

namespace kvorum::server {
namespace {

struct SnapshotTurnsTest : testing::Test {
  SystemClock clock;
  replica::NodeState state;
  SnapshotTurns turns{clock, state};
};

TEST_F(SnapshotTurnsTest, AReplicaGivesWayToOtherMembersOnly) {
  const auto may_go_on = turns.begin(true).value();
  EXPECT_FALSE(turns.begin(true).has_value());
  EXPECT_TRUE(may_go_on().has_value());
  EXPECT_FALSE(turns.begin(false).has_value());
  EXPECT_FALSE(may_go_on().has_value());
  turns.end();
  EXPECT_TRUE(turns.begin(false).value()().has_value());
}

TEST_F(SnapshotTurnsTest, AReplicaGivesWayBeforeTheDiskIsFull) {
  state.disk_used_bytes = 1000;
  state.disk_free_bytes = 900;
  const auto may_go_on = turns.begin(true).value();
  state.disk_used_bytes = 1200;
  state.disk_free_bytes = 700;
  EXPECT_TRUE(may_go_on().has_value());
  state.disk_used_bytes = 1400;
  state.disk_free_bytes = 500;
  EXPECT_FALSE(may_go_on().has_value());
}

TEST(SnapshotPauses, DoubleWithEachFailureUpToALimit) {
  struct SetClock final : Clock {
    Monotonic monotonic() const override { return now; }
    UnixMillis wall_ms() const override { return 0; }
    uint64_t wall_us() const override { return 0; }
    Monotonic now{0};
  } clock;
  const replica::NodeState state;
  SnapshotTurns turns(clock, state);
  const raft::NodeId member(1);
  int offers = 0;
  for (; clock.now < std::chrono::seconds(100); clock.now += std::chrono::milliseconds(50)) {
    EXPECT_TRUE(turns.is_due(raft::NodeId(2)));
    if (!turns.is_due(member)) continue;
    ++offers;
    turns.failed(member);
  }
  EXPECT_EQ(offers, 12);
  turns.forget_failures(member);
  EXPECT_TRUE(turns.is_due(member));
}

}  // namespace
}  // namespace kvorum::server
