#include "identity/lineage.h"

#include <gtest/gtest.h>

#include "base/splitmix64.h"

namespace kvorum::identity {
namespace {

std::string numbered_cluster(uint64_t number) {
  return fmt::format("{:032x}", number);
}

// Long chains forget their middle, and equal times are common here.
TEST(Lineage, ExactlyOneOfTwoRelativesDisplacesTheOther) {
  uint64_t random = 1;
  std::vector<Lineage> family{{numbered_cluster(0)}};
  while (family.size() < 150) {
    const Lineage parent =
        family[family.size() - 1 - splitmix64(random) % std::min<size_t>(3, family.size())];
    const Lineage child = parent.descendant(numbered_cluster(splitmix64(random)),
                                            parent.decided_at + 1 + splitmix64(random) % 2);
    family.push_back(Lineage::parse(child.text()).value());
    EXPECT_TRUE(family.back().displaces(parent));
  }
  const Lineage stranger = Lineage{numbered_cluster(1)}.descendant(numbered_cluster(2), 50);
  for (const Lineage& one : family) {
    EXPECT_FALSE(one.displaces(stranger) || stranger.displaces(one));
    for (const Lineage& other : family) {
      ASSERT_EQ(one.displaces(other) + other.displaces(one), &one == &other ? 0 : 1);
    }
  }
}

TEST(Lineage, ReadsTheFolderOfAVersionThatNotedNoTime) {
  const std::string lines = fmt::format(
      "cluster {}\nformer {}\nearlier {} {}\nlineage 77 5-2 1234 9 +9 -3\n", numbered_cluster(4),
      numbered_cluster(3), numbered_cluster(1), numbered_cluster(2));
  const Lineage read = Lineage::from_lines(named_values(lines)).value();
  EXPECT_EQ(read.lines(), lines);
  EXPECT_TRUE(read.descends_from(numbered_cluster(1)));
  EXPECT_FALSE(read.displaces({numbered_cluster(3)}));
}

}  // namespace
}  // namespace kvorum::identity
