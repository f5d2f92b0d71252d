#include "replica/periodic_checkpoints.h"

#include <gtest/gtest.h>

#include "replica/snapshotter.h"
#include "tests/command/command_fixture.h"
#include "tests/replica/lone_stages.h"

namespace kvorum::replica {
namespace {

class CheckpointAtRest : public ::testing::Test {
 protected:
  // The snapshotter never runs, so its requests are only seen as calls to wake it.
  class RequestWaker final : public Waker {
   public:
    void wake() override { was_woken = true; }
    bool was_woken = false;
  };

  CheckpointAtRest() {
    options_.checkpoint_log_bytes = 16 << 20;
    state_.applied_index.store(1);
  }
  // Returns whether a checkpoint was requested.
  bool log_for(int seconds, uint64_t bytes_each_second) {
    for (int look = 0; look < 2 * seconds; ++look) {
      clock_.advance_ms(500);
      state_.wal_appended_bytes.fetch_add(bytes_each_second / 2);
      checkpoints_.look(options_, store_.get(), snapshotter_);
    }
    return waker_.was_woken;
  }

  ManualClock clock_;
  NodeState state_;
  Config::Storage options_;
  NoClients clients_;
  RequestWaker waker_;
  command::testing::TestStore store_{command::testing::StoreKind::kWiredTiger};
  Snapshotter snapshotter_{store_.get(), clock_, state_, clients_, waker_};
  PeriodicCheckpoints checkpoints_{clock_, state_};
};

TEST_F(CheckpointAtRest, FollowsABurst) {
  EXPECT_FALSE(log_for(5, 2 << 20));
  EXPECT_FALSE(log_for(2, 0));
  EXPECT_TRUE(log_for(2, 0));
}

TEST_F(CheckpointAtRest, FollowsABurstWhoseLastWritesBroughtACheckpoint) {
  EXPECT_TRUE(log_for(2, 8 << 20));
  waker_.was_woken = false;
  EXPECT_FALSE(log_for(2, 0));
  EXPECT_TRUE(log_for(2, 0));
}

TEST_F(CheckpointAtRest, IsNotTakenUnderASteadyLightLoad) {
  EXPECT_FALSE(log_for(50, 200 << 10));
  EXPECT_TRUE(log_for(11, 200 << 10)) << "the interval has passed";
}

}  // namespace
}  // namespace kvorum::replica
