#include "identity/cluster_id.h"

#include <gtest/gtest.h>

namespace kvorum::identity {
namespace {

constexpr UnixMillis kFounded = 1'800'000'000'000;
constexpr std::string_view kRandomId = "00112233445566778899aabbccddeeff";

TEST(ClusterId, TellsWhenAClusterWasFounded) {
  const std::string id = founding_id(UINT64_MAX, kFounded);
  EXPECT_EQ(id.size(), kClusterDigits);
  EXPECT_EQ(founded_at(id), kFounded);
  EXPECT_FALSE(founded_at(kRandomId));
  EXPECT_FALSE(founded_at("-"));
}

TEST(ClusterId, OnlyAFreshClusterGivesWayAndOnlyToAnOlderOne) {
  const std::string id = founding_id(1, kFounded);
  EXPECT_TRUE(is_fresh_and_younger(id, founding_id(2, kFounded - 1), kFounded));
  EXPECT_TRUE(is_fresh_and_younger(id, kRandomId, kFounded + 3'600'000));
  EXPECT_FALSE(is_fresh_and_younger(id, founding_id(2, kFounded + 1), kFounded + 2));
  EXPECT_FALSE(is_fresh_and_younger(id, kRandomId, kFounded + 90'000'000));
  EXPECT_FALSE(is_fresh_and_younger(kRandomId, founding_id(2, 5), kFounded));
}

TEST(ClusterId, ACopyIsNeitherFreshNorOlderThanItsOriginal) {
  const std::string original = founding_id(1, kFounded);
  const std::string copy = copy_id(2, kFounded + 5);
  EXPECT_FALSE(is_fresh_and_younger(original, copy, kFounded + 9));
  EXPECT_FALSE(is_fresh_and_younger(copy, original, kFounded + 9));
  EXPECT_TRUE(is_fresh_and_younger(founding_id(3, kFounded + 7), copy, kFounded + 9));
}

TEST(ClusterId, AClusterThatWasFoundedBeforeTheClockWasSetIsFreshForOneRun) {
  const std::string id = founding_id(1, 5000);
  EXPECT_TRUE(is_fresh_and_younger(id, founding_id(2, kFounded), kFounded, 1000));
  EXPECT_FALSE(is_fresh_and_younger(id, kRandomId, kFounded, 90'000'000));
  EXPECT_FALSE(is_fresh_and_younger(id, kRandomId, kFounded));
}

}  // namespace
}  // namespace kvorum::identity
