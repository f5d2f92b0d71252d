#include "base/split.h"

#include <gtest/gtest.h>

namespace kvorum {
namespace {

using SplitParts = std::vector<std::string_view>;

TEST(Split, DropsEmptyPartsByDefault) {
  EXPECT_EQ(split(" a, b,,c ", ", "), (SplitParts{"a", "b", "c"}));
  EXPECT_EQ(split("", ','), SplitParts{});
}

TEST(Split, KeepsEmptyPartsAtBothEnds) {
  EXPECT_EQ(split(",a,,b,", ',', EmptyParts::kKeep), (SplitParts{"", "a", "", "b", ""}));
  EXPECT_EQ(split("", ',', EmptyParts::kKeep), SplitParts{""});
}

TEST(Split, TakesOnePartAndOneSeparator) {
  std::string_view text = "a  b";
  EXPECT_EQ(take_until(text, ' '), "a");
  EXPECT_EQ(take_until(text, ' '), "");
  EXPECT_EQ(take_until(text, ' '), "b");
  EXPECT_EQ(text, "");
}

}  // namespace
}  // namespace kvorum
