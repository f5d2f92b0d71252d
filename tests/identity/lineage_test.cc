#include "identity/lineage.h"

#include <gtest/gtest.h>

#include "base/splitmix64.h"
#include "identity/claim.h"

namespace kvorum::identity {
namespace {

std::string numbered_cluster(uint64_t number) {
  return fmt::format("{:032x}", number);
}

using Mark = replica::WriteMark::State;

// Long chains forget their middle, and equal times are common here.
std::vector<Claim> family_of_claims() {
  uint64_t random = 1;
  std::vector<Claim> family{{Claim::State::kServing, {numbered_cluster(0)}}};
  while (family.size() < 150) {
    const Lineage parent =
        family[family.size() - 1 - splitmix64(random) % std::min<size_t>(8, family.size())].lineage;
    const Claim child{Claim::State::kServing,
                      parent.descendant(numbered_cluster(splitmix64(random)),
                                        parent.decided_at + 1 + splitmix64(random) % 2),
                      {splitmix64(random) % 3 == 0 ? Mark::kAccepted : Mark::kNone},
                      "[::1]:7"};
    family.push_back(Claim::parse(child.text()).value());
    EXPECT_EQ(family.back().text(), child.text());
  }
  return family;
}

TEST(Lineage, OfTwoSiblingsOneYieldsUnlessBothHaveAcceptedWrites) {
  const std::vector<Claim> family = family_of_claims();
  size_t siblings = 0;
  for (const Claim& one : family) {
    for (const Claim& other : family) {
      const bool accepted = one.writes.state == Mark::kAccepted;
      ASSERT_FALSE(yields_to(one, other) && (accepted || yields_to(other, one)));
      if (&one == &other || one.lineage.ancestors != other.lineage.ancestors) continue;
      ++siblings;
      ASSERT_EQ(yields_to(one, other) || yields_to(other, one),
                !accepted || other.writes.state != Mark::kAccepted);
    }
  }
  EXPECT_GT(siblings, 50U);
}

TEST(Lineage, NoClusterYieldsWritesThatItMayHaveInherited) {
  const Lineage root{numbered_cluster(1)};
  const Lineage child = root.descendant(numbered_cluster(2), 10);
  const Claim grandchild{{}, child.descendant(numbered_cluster(3), 30), {Mark::kNone}};
  EXPECT_FALSE(
      yields_to(grandchild, {{}, root.descendant(numbered_cluster(4), 20), {Mark::kAccepted}}));
}

TEST(Lineage, NoClusterYieldsToOneThatMayStopItself) {
  const Lineage root{numbered_cluster(1)};
  const Claim own{{}, root.descendant(numbered_cluster(2), 20), {Mark::kNone}};
  const Lineage rival = root.descendant(numbered_cluster(3), 10);
  EXPECT_TRUE(yields_to(own, {{}, rival, {Mark::kNone}}));
  EXPECT_FALSE(yields_to(own, Claim::parse("serving " + rival.text()).value()));
  EXPECT_FALSE(yields_to(own, {{}, rival, {Mark::kYielded, root.cluster}}));
  EXPECT_FALSE(yields_to(own, {{}, root.descendant(rival.cluster, 0), {Mark::kAccepted}}));
}

TEST(Lineage, ReadsTheFolderOfAVersionThatNotedNoTime) {
  const std::string lines = fmt::format(
      "cluster {}\nformer {}\nearlier {} {}\nlineage 77 5-2 1234 9 +9 -3\n", numbered_cluster(4),
      numbered_cluster(3), numbered_cluster(1), numbered_cluster(2));
  const Lineage read = Lineage::from_lines(named_values(lines)).value();
  EXPECT_EQ(read.lines(), lines);
  EXPECT_TRUE(read.descends_from(numbered_cluster(1)));
  EXPECT_EQ(read.decided_at, 0U);
}

}  // namespace
}  // namespace kvorum::identity
