// What removals from a full disk are worth.
#include <gtest/gtest.h>

#include "replica/disk_watch.h"

namespace kvorum::replica {
namespace {

class DiskMarginTest : public testing::Test {
 protected:
  static constexpr uint64_t kMinFree = 64;

  DiskMarginTest() {
    stats_.file_bytes = 1000;
    stats_.file_bytes_reusable = 5;
    stats_.removed_bytes = 500;
    stats_.disk_bytes_free = 2 * kMinFree;
  }

  uint64_t keep_free() { return disk_.follow_margin(stats_, kMinFree); }

  void fill() {
    EXPECT_EQ(keep_free(), kMinFree);
    stats_.disk_bytes_free = 60;
    state_.disk_low = true;
    EXPECT_EQ(keep_free(), kMinFree) << "earlier removals do not count";
  }

  NodeState state_;
  storage::StoreStats stats_;
  DiskWatch disk_{"/", state_};
};

TEST_F(DiskMarginTest, IsMarginalUntilTheDiskHasTwiceItsMinimum) {
  fill();
  state_.disk_low = false;
  for (const uint64_t free : {2 * kMinFree - 1, 2 * kMinFree}) {
    stats_.disk_bytes_free = free;
    keep_free();
    EXPECT_EQ(state_.disk_marginal.load(), free < 2 * kMinFree);
  }
}

TEST_F(DiskMarginTest, CountsRemovalsThatFreeNoBlock) {
  fill();
  stats_.removed_bytes += 10;
  state_.wal_appended_bytes += 15;
  EXPECT_EQ(keep_free(), 54u);
  state_.disk_low = false;
  state_.wal_appended_bytes += 100;
  EXPECT_EQ(keep_free(), 54u) << "these writes may have added nothing";
  stats_.removed_bytes += 100;
  EXPECT_EQ(keep_free(), kMinFree / 4 * 3);
}

TEST_F(DiskMarginTest, GainsNothingFromWritesThatReplaceWhatTheyRemove) {
  fill();
  state_.disk_low = false;
  for (int round = 0; round < 10; ++round) {
    stats_.removed_bytes += 10;
    state_.wal_appended_bytes += 10;
    EXPECT_EQ(keep_free(), kMinFree);
  }
}

TEST_F(DiskMarginTest, CountsFreeBlocksUntilTheyAreUsed) {
  fill();
  stats_.file_bytes_reusable += 20;
  EXPECT_EQ(keep_free(), 44u);
  stats_.file_bytes_reusable = 0;
  EXPECT_EQ(keep_free(), kMinFree);
}

TEST_F(DiskMarginTest, KeepsHalfAndWhatTheEngineNeeds) {
  fill();
  stats_.removed_bytes += uint64_t{1} << 42;
  stats_.file_bytes_reusable = 900;
  EXPECT_EQ(keep_free(), kMinFree / 2);
  stats_.disk_bytes_needed = 40;
  EXPECT_EQ(keep_free(), 40u);
}

TEST_F(DiskMarginTest, BeginsAgainOnceTheDiskHasAmpleRoom) {
  fill();
  stats_.removed_bytes += 100;
  stats_.file_bytes_reusable += 100;
  EXPECT_LT(keep_free(), kMinFree);
  stats_.disk_bytes_free = kMinFree + 1;
  state_.disk_low = false;
  EXPECT_LT(keep_free(), kMinFree) << "the next log segment takes that again";
  stats_.disk_bytes_free = 2 * kMinFree;
  fill();
}

TEST_F(DiskMarginTest, LeavesRoomForChangesThatDoNotFitIntoTheFiles) {
  stats_.cache_bytes_dirty = 25;
  EXPECT_EQ(keep_free(), kMinFree + 20);
}

TEST_F(DiskMarginTest, FindsTheDiskTightIfACopyOfTheStoreWouldNotFit) {
  stats_.disk_bytes_free = kMinFree + stats_.file_bytes;
  keep_free();
  EXPECT_FALSE(state_.short_of_disk());
  ++stats_.file_bytes;
  keep_free();
  EXPECT_TRUE(state_.short_of_disk());
  stats_.file_bytes = uint64_t{1} << 40;
  stats_.disk_bytes_free = uint64_t{2} << 30;
  keep_free();
  EXPECT_FALSE(state_.short_of_disk()) << "no burst is that large";
}

}  // namespace
}  // namespace kvorum::replica
