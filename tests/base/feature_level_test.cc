#include "base/feature_level.h"

#include <gtest/gtest.h>

#include <atomic>
#include <type_traits>

namespace kvorum {
namespace {

static_assert(std::atomic<FeatureLevel>::is_always_lock_free);
static_assert(!std::is_convertible_v<uint32_t, FeatureLevel>);
static_assert(!std::is_convertible_v<FeatureLevel, uint32_t>);

TEST(FeatureLevel, AllowsWhatEarlierLevelsAllow) {
  EXPECT_TRUE(kSites.allows(FeatureLevel()));
  EXPECT_TRUE(kSites.allows(kSites));
  EXPECT_FALSE(kSites.previous().allows(kSites));
}

TEST(FeatureLevel, IsSupportedUpToTheHighestLevelOfThisVersion) {
  EXPECT_TRUE(FeatureLevel().is_supported());
  EXPECT_TRUE(kFeatureLevelMax.is_supported());
  EXPECT_FALSE(FeatureLevel(kFeatureLevelMax.number() + 1).is_supported());
}

TEST(FeatureLevel, IsShownAsItsNumber) {
  EXPECT_EQ(fmt::format("{} {}", FeatureLevel(), kSites), "0 9");
  EXPECT_EQ(fmt::to_string(FeatureLevel(UINT32_MAX)), "4294967295");
}

}  // namespace
}  // namespace kvorum
