#include "server/writes/batch_timing.h"

#include <gtest/gtest.h>

namespace kvorum::server {
namespace {

TEST(BatchTiming, SendsABatchThatHasStoppedGrowingOrHasGrownOften) {
  BatchTiming timing;
  EXPECT_FALSE(timing.is_due(1, true, true));
  EXPECT_TRUE(timing.is_due(1, true, true));
  timing.sent(1);
  for (size_t writes = 1; writes < 8; ++writes) EXPECT_FALSE(timing.is_due(writes, true, true));
  EXPECT_TRUE(timing.is_due(8, true, true));
}

TEST(BatchTiming, LooksForMoreWritesOnlyUnderALightLoad) {
  BatchTiming timing;
  EXPECT_FALSE(timing.is_due(16, false, true));
  EXPECT_TRUE(timing.is_due(96, false, true));
  timing.sent(96);
  EXPECT_FALSE(timing.is_due(16, false, true));
  EXPECT_TRUE(timing.is_due(32, true, true));
  EXPECT_FALSE(BatchTiming().is_due(96, false, false)) << "the commit would not begin yet";
}

}  // namespace
}  // namespace kvorum::server
