// What removals from a full disk are worth.
#include "replica/disk_margin.h"

#include <gtest/gtest.h>

namespace kvorum::replica {
namespace {

class DiskMarginTest : public testing::Test {
 protected:
  static constexpr uint64_t kMinFree = 64;

  DiskMarginTest() {
    stats_.file_bytes = 1000;
    stats_.file_bytes_reusable = 5;
    stats_.removed_bytes = 500;
    stats_.disk_bytes_free = 100;
  }

  uint64_t keep_free() { return margin_.bytes_to_keep_free(stats_, kMinFree); }

  void fill() {
    EXPECT_EQ(keep_free(), kMinFree);
    stats_.disk_bytes_free = 60;
    state_.disk_low = true;
    EXPECT_EQ(keep_free(), kMinFree) << "earlier removals do not count";
  }

  NodeState state_;
  storage::StoreStats stats_;
  DiskMargin margin_{state_};
};

TEST_F(DiskMarginTest, CountsRemovalsThatFreeNoBlockUntilAsMuchIsWritten) {
  fill();
  stats_.removed_bytes += 10;
  EXPECT_EQ(keep_free(), 54u);
  state_.disk_low = false;
  state_.wal_appended_bytes += 6;
  EXPECT_EQ(keep_free(), 60u);
  state_.wal_appended_bytes += 6;
  EXPECT_EQ(keep_free(), kMinFree);
}

TEST_F(DiskMarginTest, GainsNothingFromWritesThatReplaceWhatTheyRemove) {
  fill();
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

TEST_F(DiskMarginTest, KeepsAQuarterAndWhatTheEngineNeeds) {
  fill();
  stats_.removed_bytes += uint64_t{1} << 42;
  stats_.file_bytes_reusable = 900;
  EXPECT_EQ(keep_free(), kMinFree / 4);
  stats_.disk_bytes_needed = 30;
  EXPECT_EQ(keep_free(), 30u);
}

TEST_F(DiskMarginTest, BeginsAgainOnceTheDiskHasRoom) {
  fill();
  stats_.removed_bytes += 100;
  stats_.file_bytes_reusable += 100;
  EXPECT_LT(keep_free(), kMinFree);
  stats_.disk_bytes_free = 100;
  state_.disk_low = false;
  fill();
}

TEST_F(DiskMarginTest, LeavesRoomForChangesThatDoNotFitIntoTheFiles) {
  stats_.cache_bytes_dirty = 25;
  EXPECT_EQ(keep_free(), kMinFree + 20);
}

}  // namespace
}  // namespace kvorum::replica
