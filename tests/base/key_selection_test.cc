#include "base/key_selection.h"

#include <gtest/gtest.h>

#include <string>

namespace kvorum {
namespace {

TEST(KeySelection, ARangeHasItsStartButNotItsEnd) {
  const KeySelection range = KeySelection::parse("[b,d)").value();
  for (const char* key : {"b", "b0", "c\xff"}) EXPECT_TRUE(range.matches(key)) << key;
  for (const char* key : {"", "a\xff", "d", "d0", ","}) EXPECT_FALSE(range.matches(key)) << key;
  EXPECT_TRUE(KeySelection::parse("[b,)")->matches("\xff\xff"));
  EXPECT_TRUE(KeySelection::parse("[,b)")->matches(""));
  EXPECT_TRUE(parse_range("[b,b)")->empty());
  EXPECT_TRUE(parse_range("[c,b)")->empty());
  EXPECT_FALSE(parse_range("[,)")->empty());
}

TEST(KeySelection, AnyBytesCanBeBounds) {
  for (int byte = 0; byte < 256; ++byte) {
    const std::string one(1, static_cast<char>(byte));
    const Result<KeyBounds> bounds = parse_range(range_text({one + "]", "\\" + one}));
    ASSERT_TRUE(bounds) << byte;
    EXPECT_EQ(bounds->from, one + "]");
    EXPECT_EQ(bounds->to, "\\" + one);
  }
}

TEST(KeySelection, PatternsStayPatterns) {
  for (const char* text : {"", "[", ")", "[a,b]", "[a,b]*(x)", "\\[a,b)", "[a,b\\)", "x[a,b)"}) {
    EXPECT_FALSE(is_range(text)) << text;
    EXPECT_TRUE(KeySelection::parse(text)) << text;
  }
  for (const char* text : {"[)", "[a)", "[a,b,c)", "[a\\,b)"}) {
    EXPECT_FALSE(KeySelection::parse(text)) << text;
  }
}

TEST(KeySelection, APatternIsBoundedByItsPrefix) {
  const auto bounds = [](std::string_view pattern) {
    const KeyBounds found = KeySelection::of_glob(pattern).bounds();
    return found.from + "|" + found.to;
  };
  EXPECT_EQ(bounds("ab*c"), "ab|ac");
  EXPECT_EQ(bounds("a\xff*"), "a\xff|b");
  EXPECT_EQ(bounds("\xff*"), "\xff|");
  EXPECT_EQ(bounds("*"), "|");
  EXPECT_EQ(bounds("a"), std::string("a|a\0", 4));
}

}  // namespace
}  // namespace kvorum
