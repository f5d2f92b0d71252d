#include "base/address_ranges.h"

#include <gtest/gtest.h>

#include <memory>
#include <set>

#include "base/splitmix64.h"

namespace kvorum {
namespace {

TEST(AddressRanges, CountLikeASetOfAddresses) {
  const auto ranges = std::make_unique<AddressRanges>();
  std::set<uintptr_t> model;
  uint64_t seed = 1;
  for (int step = 0; step < 5000; ++step) {
    const uintptr_t begin = splitmix64(seed) % 300;
    const size_t bytes = 1 + splitmix64(seed) % 30;
    if (step % 2 == 0) {
      ASSERT_TRUE(ranges->add(begin, bytes));
      for (size_t i = 0; i < bytes; ++i) model.insert(begin + i);
    } else {
      size_t found = 0;
      for (size_t i = 0; i < bytes; ++i) found += model.erase(begin + i);
      ASSERT_EQ(ranges->remove(begin, bytes), found);
    }
    ASSERT_EQ(ranges->bytes(), model.size());
  }
}

TEST(AddressRanges, ForgetNoAddressWhenTheyAreFull) {
  const auto ranges = std::make_unique<AddressRanges>();
  for (size_t i = 0; i < AddressRanges::kRangesMax; ++i) ASSERT_TRUE(ranges->add(10 * i, 3));
  EXPECT_FALSE(ranges->add(5, 1));
  EXPECT_EQ(ranges->remove(1, 1), 1U);
  EXPECT_EQ(ranges->remove(2, 1), 1U);
  EXPECT_EQ(ranges->remove(0, 1), 1U);
}

}  // namespace
}  // namespace kvorum
