#include "server/cache/disk_ceiling.h"

#include <gtest/gtest.h>

#include <chrono>

namespace kvorum::server {
namespace {

class CeilingOfDisks : public ::testing::Test {
 protected:
  // Half a second later. All sizes are in MiB, and 0 stands for no ceiling.
  uint64_t follow(uint64_t pool, uint64_t room, uint64_t reusable = 0) {
    now_ += std::chrono::milliseconds(500);
    pool_.bytes = pool << 20;
    const auto reusable_bytes = [reusable] { return reusable << 20; };
    return ceiling_.follow(now_, pool_, {room << 20, 100 << 20}, reusable_bytes).value_or(0) >> 20;
  }

  Monotonic now_{0};
  command::CachePool pool_;
  DiskCeiling ceiling_;
};

TEST_F(CeilingOfDisks, IsTheSizeAtWhichTheRoomBecameShort) {
  EXPECT_EQ(follow(70, 40), 0U);
  EXPECT_EQ(follow(80, 30), 80U);
  for (int i = 0; i < 20; ++i) EXPECT_EQ(follow(79, 30), 80U);
  for (int i = 0; i < 20; ++i) EXPECT_EQ(follow(90, 100), 0U);
  EXPECT_EQ(follow(200, 30), 200U);
}

TEST_F(CeilingOfDisks, SinksWhileTheRoomIsScarceUntilTheFilesHaveFreeSpace) {
  EXPECT_EQ(follow(80, 20), 80U);
  EXPECT_EQ(follow(80, 20), 80U);
  EXPECT_EQ(follow(80, 20), 70U);
  for (int i = 0; i < 20; ++i) EXPECT_EQ(follow(70, 20, 20), 70U);
  for (int i = 0; i < 100; ++i) follow(70, 0, 20);
  EXPECT_EQ(follow(70, 0, 20), DiskCeiling::kBytesMin >> 20);
}

TEST_F(CeilingOfDisks, WaitsUntilTheKeysAreCounted) {
  pool_.is_counting = true;
  EXPECT_EQ(follow(10, 30), 0U);
  EXPECT_EQ(follow(80, 30), 0U);
  pool_.is_counting = false;
  EXPECT_EQ(follow(80, 30), 80U);
}

}  // namespace
}  // namespace kvorum::server
